package bind

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// ParamUse is a set of ways in which a statement uses a parameter.
type ParamUse = typecheck.ParamUse

// The uses of a parameter.
const (
	ParamAssigned   = typecheck.ParamAssigned   // stored into a column
	ParamMatched    = typecheck.ParamMatched    // compared or cast
	ParamComputed   = typecheck.ParamComputed   // neither assigned nor matched
	ParamOrdered    = typecheck.ParamOrdered    // an operand of <, <=, > or >=
	ParamAdded      = typecheck.ParamAdded      // an operand of + or -
	ParamMultiplied = typecheck.ParamMultiplied // an operand of *
	ParamDivided    = typecheck.ParamDivided    // an operand of /
	ParamWithColumn = typecheck.ParamWithColumn // in arithmetic with a column
	ParamZoned      = typecheck.ParamZoned      // the value before AT TIME ZONE
	ParamOverloaded = typecheck.ParamOverloaded // chooses among user-defined functions
	ParamConverted  = typecheck.ParamConverted  // cast to another type than DECIMAL(p,s)
)

// ParamUse returns how the statement uses the parameter with index i in Params.
func (b *Bound) ParamUse(i int) ParamUse {
	if i >= len(b.uses) {
		return 0
	}
	return b.uses[i] &^ typecheck.ParamPlain
}

// DependsOnParamTypes reports whether binding fails after it has guessed the type of a
// computed parameter. The statement may then be valid with declared types.
func DependsOnParamTypes(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog) bool {
	b := newBinder(ctx, stmt, session, tables, nil)
	_, err := b.statement(stmt.Tree)
	return err != nil && slices.ContainsFunc(b.Types.Params.Uses(), func(u ParamUse) bool { return u&ParamComputed != 0 })
}

// IsDigitsText reports whether a parameter has its type from a partition column such as
// month=09. A number must not be converted to that type, because 9 would not match.
func IsDigitsText(dt arrow.DataType) bool { return dt == typecheck.DigitsText }
