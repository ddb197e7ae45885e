package opbind

import (
	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// A numeric column of a CSV file may mark its missing values with NA. DuckDB then reads the column as text, so its scripts
// compare the column with 'NA'. Skein reads numbers and NULLs, and in DuckDB's dialect such a comparison tests for NULL.

// isMissingMark reports whether an operand is the string 'NA' or 'N/A' beside a number.
func (b *Binder) isMissingMark(operand, other planner.Expr) bool {
	text := typecheck.WrittenString(operand)
	return (text == "NA" || text == "N/A") && !typecheck.IsUntyped(other) && sqltype.IsNumber(other.Type()) && b.FollowsDuckDB()
}

// missingTest binds = or <> with such a string. It returns nil for other operators and operands.
func (b *Binder) missingTest(operator string, left, right planner.Expr, location int32) planner.Expr {
	test := map[string]string{"=": "is null", "<>": "is not null"}[operator]
	switch {
	case test == "":
		return nil
	case b.isMissingMark(left, right):
		left = right
	case !b.isMissingMark(right, left):
		return nil
	}
	return b.At(&planner.Call{Func: test, Args: []planner.Expr{left}, DataType: catalog.Boolean}, location)
}
