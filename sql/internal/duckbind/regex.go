package duckbind

import (
	"strings"
	"unicode"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// regexpExtract binds the forms whose third argument is no group number, but the flags or a list of names for the
// groups. It returns nil for other forms.
func (b *Binder) regexpExtract(args []planner.Expr) planner.Expr {
	text, pattern, third := args[0], args[1], args[2]
	if third.Type().ID() != arrow.LIST {
		flags, _ := b.constant(third)
		isFlags := sqltype.IsText(third.Type()) || typecheck.IsUntyped(third) && !third.Nullable() && !strings.ContainsFunc(flags, unicode.IsDigit)
		if len(args) == 3 && isFlags && b.report.FollowsDuckDB() {
			return b.call("regexp_extract", text, pattern, integer(0), third)
		}
		return nil
	}
	names, known := b.constants(third)
	if !known || len(names) == 0 || !b.report.FollowsDuckDB() {
		return nil
	}
	shared := b.types.Let()
	text, pattern = shared.Share(b.typed(text), len(names)), shared.Share(b.typed(pattern), len(names))
	groups := make([]planner.Expr, len(names))
	for i := range names {
		groups[i] = b.call("regexp_extract", append([]planner.Expr{text, pattern, integer(i + 1)}, args[3:]...)...)
	}
	row := b.step(func() (planner.Expr, error) { return b.types.Struct(groups, names, b.location) })
	return shared.Around(typecheck.NullWith(row, text))
}
