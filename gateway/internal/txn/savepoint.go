package txn

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// maxSavepoints bounds the savepoints that a transaction has at a time.
const maxSavepoints = 10_000

// level is the part of a transaction since a savepoint or the start of a statement.
type level struct {
	name   string                       // of a savepoint
	tables map[catalog.TableID]struct{} // in which it has a layer
}

func (l *level) note(id catalog.TableID) {
	if l.tables == nil {
		l.tables = map[catalog.TableID]struct{}{}
	}
	l.tables[id] = struct{}{}
}

// Savepoint marks the present state. Of several savepoints with one name, the newest counts.
func (t *Transaction) Savepoint(ctx context.Context, name string) error {
	return t.inTurn(ctx, func(ctx context.Context) error {
		if len(t.levels) > maxSavepoints {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the transaction has %d savepoints", maxSavepoints).WithHint("Release those that are not needed.")
		}
		t.fold(ctx)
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
	for i := t.definitionsBefore(at); i < len(t.definitions); i++ {
		t.definitions[i].level = at - 1
	}
	var removed []*tableWrites
	for id := range t.cutLevels(at) {
		t.levels[at-1].note(id)
		t.mergeLayers(id, at-1, &removed)
	}
	t.drop(removed...)
}

// undo removes the levels from at on, and drops what they have staged and created.
func (t *Transaction) undo(at int) {
	t.update(func() {
		t.local.cut(at)
		t.stakes = t.stakes[:0] // They may name a draft that is about to go. The end of the turn notes them again.
	})
	var removed []*tableWrites
	for id := range t.cutLevels(at) {
		if t.layers[id] = unwind(t.layers[id], at, &removed); len(t.layers[id]) == 0 {
			delete(t.layers, id)
		}
	}
	t.drop(removed...)
	t.undoDefinitions(at)
}

// cutLevels removes the levels from at on, and returns the tables that they have written.
func (t *Transaction) cutLevels(at int) map[catalog.TableID]struct{} {
	var all level
	for _, l := range t.levels[at:] {
		for id := range l.tables {
			all.note(id)
		}
	}
	t.levels = slices.Delete(t.levels, at, len(t.levels))
	return all.tables
}
