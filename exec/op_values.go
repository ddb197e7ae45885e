package exec

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/planner"
)

// valuesOp emits constant rows, one batch at a time.
type valuesOp struct {
	schema *arrow.Schema
	rows   [][]planner.Expr
	acct   *Account
	out    columnar.Batch
}

func newValues(op *planner.ValuesSource, budget *Budget) (Operator, error) {
	for i, row := range op.Rows {
		if len(row) != op.Schema.NumFields() {
			return nil, malformed("row %d of VALUES has %d columns instead of %d", i+1, len(row), op.Schema.NumFields())
		}
	}
	return &valuesOp{schema: physicalSchema(op.Schema), rows: op.Rows, acct: budget.workingAccount("VALUES")}, nil
}

func (v *valuesOp) Schema() *arrow.Schema { return v.schema }

func (v *valuesOp) Close() error {
	v.acct.Close()
	v.out = columnar.Batch{}
	return nil
}

func (v *valuesOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if len(v.rows) == 0 {
		return nil, nil
	}
	if err := canceled(ctx); err != nil {
		return nil, err
	}
	v.acct.Close()
	store, err := newRowStore(v.schema, v.acct)
	if err != nil {
		return nil, err
	}
	for len(v.rows) > 0 && store.rows < columnar.BatchRows && store.size() < batchBytes {
		if err := v.evalRow(ctx, store); err != nil {
			return nil, err
		}
	}
	v.out = *store.batch()
	return &v.out, nil
}

// evalRow appends the next row to store.
func (v *valuesOp) evalRow(ctx context.Context, store *rowStore) error {
	quota := &textQuota{budget: v.acct.budget, ctx: ctx}
	defer quota.close()
	one := &columnar.Batch{Len: 1}
	for i, e := range v.rows[0] {
		ev, err := Compile(e, nil)
		if err != nil {
			return err
		}
		quota.watch(ev)
		value, err := ev.Eval(one)
		if err != nil {
			return err
		}
		if err := store.cols[i].append(value, nil, 1); err != nil {
			return err
		}
	}
	store.rows++
	v.rows = v.rows[1:]
	return nil
}
