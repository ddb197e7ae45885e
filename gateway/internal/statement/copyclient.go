package statement

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.CopyIn]{
		kind:     "insert",
		describe: func(b *bind.CopyIn) (compiler.Description, error) { return describeDML(b.Table, nil), nil },
		update: func(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
			return e.dml.CopyIn(ctx, e.state, tx, r)
		},
	})
}

// CopyIn is Update for COPY FROM STDIN, whose rows come from open.
func (e *Executor) CopyIn(ctx context.Context, st *compiler.Statement, args [][]*planner.Literal, open dml.OpenRows) (int64, error) {
	done, err := e.update(ctx, nil, dml.Request{Statement: st, Sets: st.ParameterSets(args), Client: open})
	return done.Rows, err
}
