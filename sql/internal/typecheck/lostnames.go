package typecheck

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// LostNames tells a user of DuckDB's dialect when a struct is cast to text or stored as such. Its text is (1,2), whereas
// DuckDB's has the names of the fields.
type LostNames struct {
	// Notice may be nil.
	Notice func(text string)

	types *Checker
	told  []string // the notices
}

func (l *LostNames) check(e planner.Expr, column *catalog.Column) {
	if l.loses(e, column.Type) {
		l.tell(fmt.Sprintf("column %q is text, so a struct or a dict is stored without its keys, as in (1,2); "+
			"to_json(...) or a JSON column keeps them", column.Name))
	}
}

// CheckCast is called for each cast that a statement spells out.
func (l *LostNames) CheckCast(e planner.Expr, to arrow.DataType) {
	if l.loses(e, to) {
		l.tell("a struct that is cast to text has no keys, as in (1,2); to_json(...) keeps them")
	}
}

func (l *LostNames) loses(e planner.Expr, to arrow.DataType) bool {
	mayLose := l.Notice != nil && l.types.DuckDB.mayApply() && sqltype.IsText(to) && coltype.IsNested(e.Type())
	return mayLose && losesNames(e.Type(), l.types.Shapes.Of(e))
}

func (l *LostNames) tell(text string) {
	if !slices.Contains(l.told, text) {
		l.told = append(l.told, text)
		l.Notice(text)
	}
}

// losesNames reports whether the text of a value lacks the names of some fields.
func losesNames(dt arrow.DataType, shape arrowtype.Shape) bool {
	switch {
	case !coltype.IsNested(dt) || shape.IsDocument():
		return false
	case shape.IsMap():
		return losesNames(coltype.Parts(coltype.Parts(dt)[0])[1], shape.Part(0).Part(1))
	case dt.ID() == arrow.STRUCT:
		return !isConstructor(dt)
	}
	return losesNames(coltype.Parts(dt)[0], shape.Part(0))
}
