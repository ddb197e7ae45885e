package rangeindex

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/planner"
)

// state says whether an operand has a value in a row.
type state uint8

const (
	present state = iota
	null
	failed
)

// operand computes one side of a bound. It serves one goroutine.
type operand struct {
	evaluators []*eval.Evaluator // the value, and then what marks the rows for which it fails or is infinite
	budget     *mem.Budget
}

func newOperand(e planner.Expr, schema *arrow.Schema, budget *mem.Budget) (*operand, error) {
	o := &operand{budget: budget}
	for _, e := range []planner.Expr{planner.OrNull(e), planner.ErrorOf(e), eval.InfinityOf(e)} {
		if e == nil {
			continue
		}
		compiled, err := eval.Compile(e, schema)
		if err != nil {
			return nil, err
		}
		o.evaluators = append(o.evaluators, compiled)
	}
	eval.ShareFailures(o.evaluators)
	return o, nil
}

func (o *operand) dataType() arrow.DataType { return o.evaluators[0].Type() }

// compute writes the state of each selected row of b to states. It passes the values to use in
// pieces, each with its position among the selected rows.
func (o *operand) compute(ctx context.Context, b *columnar.Batch, states []state, use func(at int, v *columnar.Vector, sel []int32, n int) error) error {
	clear(states)
	at := 0
	return operator.EvalInPieces(ctx, o.budget, o.evaluators, b, func(piece *columnar.Batch) error {
		v, n := piece.Cols[0], piece.Rows()
		if v.Valid != nil {
			for i, row := range vec.Rows(piece.Sel, n) {
				switch {
				case !v.IsNull(int(row)):
				case slices.ContainsFunc(piece.Cols[1:], func(mark *columnar.Vector) bool { return !mark.IsNull(int(row)) }):
					states[at+i] = failed
				default:
					states[at+i] = null
				}
			}
		}
		at += n
		return use(at-n, v, piece.Sel, n)
	})
}
