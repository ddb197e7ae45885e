package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/eval"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/planner"
)

// projectOp computes one column per expression and keeps the selection of its
// input's batches. Columns that are passed through are not copied.
type projectOp struct {
	input  Operator
	schema *arrow.Schema
	exprs  []*eval.Evaluator // nil where the column at the same place in direct is passed through
	direct []int
	// widened has the input column of each cast to a wider integer, by output column.
	widened map[int]int
	quota   kernel.TextQuota
	rows    vec.BatchCursor
	out     columnar.Batch

	planned  []planner.Expr
	screen   Screen // see ScreenRows; may be nil
	screened []bool // by column: computed after the screen
}

// NewProject returns an operator that computes one column per expression.
func NewProject(input Operator, op *planner.ProjectOp, budget *mem.Budget) (Operator, error) {
	p := &projectOp{
		input:   input,
		planned: op.Exprs,
		schema:  vec.PhysicalSchema(op.Schema),
		exprs:   make([]*eval.Evaluator, len(op.Exprs)),
		direct:  make([]int, len(op.Exprs)),
	}
	if len(op.Exprs) != op.Schema.NumFields() {
		return nil, execerr.Malformed("a projection of %d expressions has %d output columns", len(op.Exprs), op.Schema.NumFields())
	}
	for i, e := range op.Exprs {
		if c, ok := e.(*planner.Column); ok {
			if err := execerr.CheckOrdinals("projection", []int{c.Index}, input.Schema()); err != nil {
				return nil, err
			}
			p.direct[i] = c.Index
			continue
		}
		ev, err := eval.Compile(e, input.Schema())
		if err != nil {
			return nil, err
		}
		p.exprs[i] = ev
		p.noteWidening(i, e)
	}
	p.out.Cols = make([]*columnar.Vector, len(op.Exprs))
	p.quota.Budget = budget
	eval.SetQuota(&p.quota, p.exprs...)
	eval.ShareFailures(p.exprs)
	eval.ShareIndexes(p.exprs...)
	return p, nil
}

// noteWidening adds an output column to widened if its expression, which compiles, is such a cast.
func (p *projectOp) noteWidening(col int, e planner.Expr) {
	cast, ok := e.(*planner.Cast)
	if !ok || !arrow.IsSignedInteger(cast.DataType.ID()) {
		return
	}
	if c, ok := cast.Arg.(*planner.Column); ok {
		if from := p.input.Schema().Field(c.Index).Type; arrow.IsSignedInteger(from.ID()) && planner.HasKeySets(from) && columnar.Width(from) <= columnar.Width(cast.DataType) {
			if p.widened == nil {
				p.widened = map[int]int{}
			}
			p.widened[col] = c.Index
		}
	}
}

func (p *projectOp) Schema() *arrow.Schema { return p.schema }

func (p *projectOp) Close() error {
	p.quota.Close()
	return p.input.Close()
}

func (p *projectOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		if ok, err := fillCursor(ctx, &p.rows, p.input); !ok {
			clear(p.out.Cols)
			eval.ReleaseResults(&p.quota, p.exprs...)
			return nil, err
		}
		if err := p.quota.Run(ctx, &p.rows, p.eval); err != nil {
			return nil, err
		}
		if p.out.Rows() > 0 {
			return &p.out, nil
		}
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
	}
}

func (p *projectOp) eval(b *columnar.Batch) (err error) {
	for i, ev := range p.exprs {
		if ev == nil {
			p.out.Cols[i] = b.Cols[p.direct[i]]
			continue
		}
		if p.screen != nil && p.screened[i] {
			continue
		}
		p.out.Cols[i], err = ev.Eval(b)
		if err != nil {
			return err
		}
	}
	p.out.Len, p.out.Sel = b.Len, b.Sel
	if p.screen != nil {
		return p.evalScreened(b)
	}
	return nil
}

// EvalInPieces computes expressions over the selected rows of b, for as many rows at
// a time as have results of bounded size. emit gets one column for each evaluator,
// with b's length and a part of its selection. The batch is valid during the call.
func EvalInPieces(ctx context.Context, budget *mem.Budget, evaluators []*eval.Evaluator, b *columnar.Batch, emit func(*columnar.Batch) error) error {
	p := &projectOp{exprs: evaluators, out: columnar.Batch{Cols: make([]*columnar.Vector, len(evaluators))}}
	p.quota.Budget = budget
	eval.SetQuota(&p.quota, evaluators...)
	defer eval.SetQuota(nil, evaluators...)
	defer p.quota.Close()
	var out vec.BatchCursor
	for p.rows.Reset(b); p.rows.Left() > 0; {
		if err := p.quota.Run(ctx, &p.rows, p.eval); err != nil {
			return err
		}
		for out.Reset(&p.out); out.Left() > 0; {
			if err := execerr.Canceled(ctx); err != nil {
				return err
			}
			if err := emit(out.Take(out.Left(), threshold.BatchBytes.Int())); err != nil {
				return err
			}
		}
	}
	return nil
}
