package statement

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/planner"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.CopyIn]{
		kind:     "insert",
		describe: func(b *bind.CopyIn) (compiler.Description, error) { return describeDML(b.Table, nil), nil },
		update:   byDML((*dml.Executor).CopyIn),
	})
}

// CopyIn is Update for COPY FROM STDIN, whose rows come from open.
func (e *Executor) CopyIn(ctx context.Context, st *compiler.Statement, args [][]*planner.Literal, open dml.OpenRows) (int64, error) {
	done, err := e.update(ctx, nil, dml.Request{Statement: st, Sets: st.ParameterSets(args), Client: open})
	return done.Rows, err
}
