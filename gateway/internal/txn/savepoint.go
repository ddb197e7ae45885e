package txn

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/sqlstate"
)

// maxSavepoints bounds the savepoints that a transaction has at a time.
const maxSavepoints = 10_000

// level is what a transaction has done since a savepoint or the start of a statement.
type level struct {
	name    string // of a savepoint
	tables  map[catalog.TableID]*tableWrites
	changes []consensus.CatalogChange
	preview *consensus.Preview // of all changes up to these; nil if changes is empty
}

// of returns the level's writes to a table, which it adds if there are none.
func (l *level) of(table *catalog.Table) *tableWrites {
	if l.tables == nil {
		l.tables = map[catalog.TableID]*tableWrites{}
	}
	if l.tables[table.ID] == nil {
		l.tables[table.ID] = &tableWrites{table: table, tablets: map[catalog.TabletID]*tabletWrites{}}
	}
	return l.tables[table.ID]
}

// Savepoint marks the present state. Of several savepoints with one name, the newest counts.
func (t *Transaction) Savepoint(ctx context.Context, name string) error {
	return t.inTurn(ctx, func(context.Context) error {
		if len(t.levels) > maxSavepoints {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the transaction has %d savepoints", maxSavepoints).WithHint("Release those that are not needed.")
		}
		t.levels = append(t.levels, &level{name: name})
		return nil
	})
}

// Release forgets a savepoint and all later ones, and keeps their writes.
func (t *Transaction) Release(ctx context.Context, name string) error {
	return t.atSavepoint(ctx, name, t.merge)
}

// RollbackTo undoes the writes since a savepoint, and keeps the savepoint and the locks.
func (t *Transaction) RollbackTo(ctx context.Context, name string) error {
	return t.atSavepoint(ctx, name, func(at int) {
		t.undo(at)
		t.levels = append(t.levels, &level{name: name})
	})
}

func (t *Transaction) atSavepoint(ctx context.Context, name string, f func(at int)) error {
	return t.inTurn(ctx, func(context.Context) error {
		for at := len(t.levels) - 1; at > 0; at-- {
			if t.levels[at].name == name {
				f(at)
				return nil
			}
		}
		return sqlstate.New(sqlstate.InvalidSavepoint, "savepoint %q does not exist", name)
	})
}

// merge moves the levels from at on into the one before.
func (t *Transaction) merge(at int) {
	t.update(func() { t.local.merge(at) })
	into := t.levels[at-1]
	for _, l := range t.levels[at:] {
		for _, writes := range l.tables {
			into.of(writes.table).add(writes)
		}
		if l.preview != nil {
			into.changes, into.preview = append(into.changes, l.changes...), l.preview
		}
	}
	t.levels = slices.Delete(t.levels, at, len(t.levels))
}

// undo removes the levels from at on, and drops what they have staged and created.
func (t *Transaction) undo(at int) {
	t.update(func() { t.local.cut(at) })
	redefined := false
	for _, l := range t.levels[at:] {
		for _, writes := range l.tables {
			t.drop(writes)
		}
		for _, c := range l.changes {
			if redefined = true; c.Publish != nil {
				t.manager.DiscardTable(c.Publish.ID)
			}
		}
	}
	if t.levels = slices.Delete(t.levels, at, len(t.levels)); redefined {
		t.publishPreview()
	}
}
