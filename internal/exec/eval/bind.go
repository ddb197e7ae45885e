package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
	"skein/sqlstate"
)

// Binder returns a function that replaces parameters by values, given by ordinal, and folds the resulting constants.
// Each value is cast to its parameter's type.
func Binder(values []*planner.Literal) planner.Binder {
	var folder Folder
	folder.AllowFor(values)
	replace := func(p *planner.Param) (planner.Expr, error) {
		if p.Ordinal < 0 || p.Ordinal >= len(values) || values[p.Ordinal] == nil {
			return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", p.Ordinal)
		}
		v := values[p.Ordinal]
		if arrow.TypeEqual(v.DataType, p.DataType) {
			return v, nil
		}
		return Const(&planner.Cast{Arg: v, DataType: p.DataType})
	}
	return func(e planner.Expr) (planner.Expr, error) {
		if !planner.HasParams(e) {
			return e, nil
		}
		bound, err := planner.ReplaceParams(e, replace)
		if err != nil {
			return nil, err
		}
		return folder.Fold(bound)
	}
}
