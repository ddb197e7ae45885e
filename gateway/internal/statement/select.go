package statement

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.Query]{
		kind: "query", describe: describeSelect, plan: planSelect,
		explain: func(b *bind.Query) (string, planner.Node) { return "SELECT", b.Node },
	})
}

func describeSelect(b *bind.Query) (compiler.Description, error) {
	origins := func() []planner.Origin { return planner.Origins(b.Node) }
	return compiler.Description{
		Result: b.Schema, Origins: origins, Categories: b.Categories, ArrowType: b.ArrowType,
		Cacheable: true, HasEffect: b.Node != nil && planner.ChangesState(b.Node),
	}, nil
}

func planSelect(ctx context.Context, _ *txn.Transaction, e *Executor, q *Query, b *bind.Query, set []*planner.Literal) error {
	j, err := e.compiler.Plan(ctx, e.state, q.stmt, b, set)
	if err != nil {
		return err
	}
	j.Needs, j.Background = q.stmt.Needs(), q.stmt.ReadsForBackup()
	q.source = append(q.jobs(), j)
	return nil
}
