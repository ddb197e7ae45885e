package monotonic

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/types/datum"
	"skein/planner"
)

// formula computes an expression for single values. It is compiled at its first use.
type formula struct {
	expr      planner.Expr
	variables []planner.Expr
	evaluator *eval.Evaluator
	row       columnar.Batch
}

func newFormula(e planner.Expr, variables ...planner.Expr) formula {
	return formula{expr: e, variables: variables}
}

// of returns the result for values of the variables. It is nil for NULL and for any error.
func (f *formula) of(values ...any) any {
	if f.row.Cols == nil {
		fields := make([]arrow.Field, len(f.variables))
		for i, v := range f.variables {
			fields[i] = arrow.Field{Type: v.Type(), Nullable: true}
		}
		f.evaluator, _ = eval.Compile(f.expr, arrow.NewSchema(fields, nil)) // The filter itself reports an error.
		f.row = columnar.Batch{Len: 1, Cols: make([]*columnar.Vector, len(fields))}
	}
	if f.evaluator == nil {
		return nil
	}
	for i, value := range values {
		var err error
		f.row.Cols[i], err = eval.ConstVector(&planner.Literal{Value: value, DataType: f.variables[i].Type()}, 1)
		if err != nil {
			return nil
		}
	}
	result, err := f.evaluator.Eval(&f.row)
	if err != nil {
		return nil
	}
	return datum.At(result, 0)
}

func variable(index int, dt arrow.DataType) planner.Expr {
	return &planner.Column{Index: index, DataType: dt, Null: true}
}

func call(function string, result arrow.DataType, args ...planner.Expr) *planner.Call {
	return &planner.Call{Func: function, Args: args, DataType: result, Null: true}
}

// constant returns the value of a call's argument, or the zero value unless that is a literal with a T.
func constant[T any](c *planner.Call, arg int) (value T) {
	if arg < len(c.Args) {
		if l, ok := c.Args[arg].(*planner.Literal); ok {
			value, _ = l.Value.(T)
		}
	}
	return value
}
