package logical

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// IdenticalIfEqual reports whether no expression can tell equal values of a type apart,
// as one can 0 and -0, 1 month and 30 days, or 1 and 1.0 in JSONB.
func IdenticalIfEqual(dt arrow.DataType) bool {
	switch id := dt.ID(); id {
	case arrow.BOOL, arrow.DATE32, arrow.TIME64, arrow.TIMESTAMP, arrow.DECIMAL128, arrow.STRING, arrow.BINARY, arrow.FIXED_SIZE_BINARY:
		return true
	case arrow.LIST, arrow.STRUCT:
		return !slices.ContainsFunc(coltype.Parts(dt), func(part arrow.DataType) bool { return !IdenticalIfEqual(part) })
	default:
		return arrow.IsInteger(id) || coltype.IsEnum(dt) || coltype.IsPacked(dt)
	}
}

// TellsEqualsApart reports whether e may have unequal results for equal values of the
// leaves that input accepts. A comparison of such a leaf cannot tell them apart.
func TellsEqualsApart(e Expr, input func(Expr) bool) bool {
	if input(e) {
		return !IdenticalIfEqual(e.Type())
	}
	compares := false
	switch e := e.(type) {
	case *InList:
		compares = true
	case *Call:
		switch e.Func {
		case "=", "<>", "<", "<=", ">", ">=", "is distinct from", "is not distinct from", "is null", "is not null":
			compares = true
		}
	}
	return slices.ContainsFunc(children(e), func(c Expr) bool { return !(compares && input(c)) && TellsEqualsApart(c, input) })
}
