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
	in, err := e.sessions.Scope(ctx)
	if err != nil {
		return err
	}
	tables, access := b.Tables, in.Access(e.cluster.Current())
	for _, t := range tables {
		if err := access.OwnTable(t); err != nil {
			return err
		}
	}
	if len(tables) == 0 {
		tables = slices.DeleteFunc(slices.Clone(e.cluster.Current().Tables()), func(t *catalog.Table) bool { return !in.Visible(t) || !access.Owns(t.ACL) })
	}
	return e.cluster.Maintain(ctx, tables, flightproto.Maintenance{Compact: b.Compact, Analyze: b.Analyze})
}
