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
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// valuesOp emits constant rows, one batch at a time.
type valuesOp struct {
	schema *arrow.Schema
	rows   [][]planner.Expr
	row    []*columnar.Vector // scratch of evalRow
	acct   *mem.Account
	copies mem.ValueAccount // bounds the long values in out, because acct refuses nothing
	out    columnar.Batch
}

// NewValues returns an operator that emits constant rows.
func NewValues(op *planner.ValuesSource, budget *mem.Budget) (Operator, error) {
	for i, row := range op.Rows {
		if len(row) != op.Schema.NumFields() {
			return nil, execerr.Malformed("row %d of VALUES has %d columns instead of %d", i+1, len(row), op.Schema.NumFields())
		}
	}
	return &valuesOp{schema: vec.PhysicalSchema(op.Schema), rows: op.Rows, acct: mem.NewWorkingAccount(budget, "VALUES")}, nil
}

func (v *valuesOp) Schema() *arrow.Schema { return v.schema }

func (v *valuesOp) Close() error {
	v.release()
	return nil
}

// release frees the last batch.
func (v *valuesOp) release() {
	v.acct.Close()
	v.copies.Close(mem.BudgetOf(v.acct))
	v.out = columnar.Batch{}
}

func (v *valuesOp) Next(ctx context.Context) (*columnar.Batch, error) {
	v.release()
	if len(v.rows) == 0 {
		return nil, nil
	}
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	store, err := rowstore.New(v.schema, v.acct)
	if err != nil {
		return nil, err
	}
	rows, bytes := threshold.BatchRows.Int(), threshold.BatchBytes.Int()
	for len(v.rows) > 0 && store.Len() < rows && store.Size() < bytes {
		if err := v.evalRow(ctx, store); err != nil {
			return nil, err
		}
	}
	v.out = *store.Batch()
	return &v.out, nil
}

// evalRow appends the next row to store.
func (v *valuesOp) evalRow(ctx context.Context, store *rowstore.Store) error {
	quota := &kernel.TextQuota{Budget: mem.BudgetOf(v.acct), Ctx: ctx}
	defer quota.Close()
	v.row = vec.Resize(v.row, len(v.rows[0]))
	defer clear(v.row)
	one := &columnar.Batch{Len: 1}
	for i, e := range v.rows[0] {
		ev, err := eval.Compile(e, nil)
		if err != nil {
			return err
		}
		eval.SetQuota(quota, ev)
		v.row[i], err = ev.Eval(one)
		if err != nil {
			return err
		}
	}
	if size := vec.VariableBytes(&columnar.Batch{Cols: v.row, Len: 1}); size > kernel.SmallBytes {
		if err := v.copies.Charge(mem.BudgetOf(v.acct), mem.Working, int64(size)); err != nil {
			return err
		}
	}
	if err := store.Append(v.row, nil, 1); err != nil {
		return err
	}
	v.rows = v.rows[1:]
	return nil
}
