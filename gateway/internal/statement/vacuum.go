package statement

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/flightproto"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.Vacuum]{kind: "ddl", exec: vacuum})
}

func vacuum(ctx context.Context, e *Executor, b *bind.Vacuum) error {
	tables := b.Tables
	if len(tables) == 0 {
		in, err := e.sessions.Scope(ctx)
		if err != nil {
			return err
		}
		tables = slices.DeleteFunc(slices.Clone(e.cluster.Current().Tables()), func(t *catalog.Table) bool { return !in.Visible(t) })
	}
	return e.cluster.Maintain(ctx, tables, flightproto.Maintenance{Compact: b.Compact, Analyze: b.Analyze})
}
