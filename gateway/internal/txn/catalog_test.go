package txn

import (
	"context"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/gateway/internal/stmtstate"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func (f *fixture) publish(id catalog.TableID, name string) error {
	return f.write(func(ctx context.Context) error {
		return f.tx.Catalog.Define(ctx, metastore.CatalogChange{Publish: &metastore.PublishTable{ID: id, Name: name}})
	})
}

// published returns the new tables that other statements of the transaction see, and the key of that state.
func (f *fixture) published() (ids []catalog.TableID, key string) {
	preview, key := f.tx.Preview()
	if preview != nil {
		for _, table := range preview.Relations {
			ids = append(ids, table.ID)
		}
	}
	return ids, key
}

func (f *fixture) droppedTables() []catalog.TableID {
	f.manager.background.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.dropped)
}

func TestSavepointsUndoDefinitions(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	must(t, f.publish(10, "a"))
	_, first := f.published()
	must(t, f.tx.Savepoint(ctx, stmtstate.None, "outer"))
	must(t, f.publish(11, "b"))
	must(t, f.tx.Savepoint(ctx, stmtstate.None, "inner"))
	must(t, f.publish(12, "c"))
	must(t, f.tx.Release(ctx, stmtstate.None, "inner"))
	mustFail(t, f.publish(13, ""), sqlstate.InvalidTableDefinition)
	ids, second := f.published()
	if !slices.Equal(ids, []catalog.TableID{10, 11, 12}) || second == first {
		t.Fatalf("the transaction sees %v under key %q, after %q", ids, second, first)
	}
	must(t, f.tx.RollbackTo(ctx, stmtstate.None, "outer"))
	if ids, key := f.published(); !slices.Equal(ids, []catalog.TableID{10}) || key == second || f.tx.Catalog.Owns(11) {
		t.Errorf("after the rollback it sees %v under key %q", ids, key)
	}
	if got := f.droppedTables(); !slices.Equal(got, []catalog.TableID{12, 11}) {
		t.Errorf("dropped are %v, want the undone tables, the newest first", got)
	}
	f.tx.Rollback()
	if ids, _ := f.published(); ids != nil || !slices.Contains(f.droppedTables(), 10) {
		t.Errorf("after the end it sees %v, and dropped are %v", ids, f.droppedTables())
	}
}

func TestATableLockLastsAsLongAsItsLevel(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	var releases []bool
	lock := func(then error) error {
		return f.write(func(ctx context.Context) error {
			locked := *f.table
			locked.Lock = &catalog.WriteLock{Epoch: 2, Holder: f.tx.ID()}
			must(t, f.tx.LockTables(ctx, []*catalog.Table{f.table}, func(locks []*TableLock) error {
				locks[0] = &TableLock{Table: &locked, Release: func(committed bool) { releases = append(releases, committed) }}
				return nil
			}))
			f.tx.Catalog.noteRead(f.table.ID)
			return then
		})
	}
	must(t, f.tx.Savepoint(ctx, stmtstate.None, "before"))
	must(t, lock(nil))
	must(t, f.tx.Savepoint(ctx, stmtstate.None, "after"))
	must(t, f.publish(10, "a"))
	must(t, f.tx.RollbackTo(ctx, stmtstate.None, "after"))
	if !f.tx.Catalog.Owns(f.table.ID) || releases != nil || f.tx.Snapshot.read {
		t.Fatalf("a later savepoint has released the lock: %v", releases)
	}
	must(t, f.tx.RollbackTo(ctx, stmtstate.None, "before"))
	if !f.tx.Snapshot.read {
		t.Error("the snapshot may still move, although others can now change what was read")
	}
	if err := lock(errStatement); err != errStatement || f.tx.Catalog.Owns(f.table.ID) || !slices.Equal(releases, []bool{false, false}) {
		t.Errorf("after a rollback and error %v the releases are %v", err, releases)
	}
}

func TestTheCommitStoresTheDefinitionsThatAreLeft(t *testing.T) {
	f := newFixture(t)
	sent := make(chan []metastore.CatalogChange, 1)
	for _, w := range f.fakes.Workers {
		w.OnCommit = func(r metastore.CommitTransaction) (metastore.TableReply, error) {
			sent <- r.Changes
			return metastore.TableReply{Version: 1}, nil
		}
	}
	must(t, f.publish(10, "kept"))
	must(t, f.publish(11, "temporary"))
	must(t, f.write(func(context.Context) error { f.tx.Catalog.DropOnCommit(11); return nil }))
	must(t, f.tx.Commit(t.Context(), stmtstate.None))
	if changes := <-sent; len(changes) != 3 || changes[2].Drop == nil || !slices.Equal(changes[2].Drop.IDs, []catalog.TableID{11}) {
		t.Errorf("the commit has the changes %+v", changes)
	}
	if dropped := f.droppedTables(); dropped != nil {
		t.Errorf("the committed tables %v were dropped", dropped)
	}
}

func TestATableAfterTheSnapshotIsAConflict(t *testing.T) {
	f := newFixture(t)
	must(t, f.insert(1))
	newer := *f.table
	newer.ID++
	meta := *f.fakes.Metadata.Load()
	meta.Version, meta.Tables = 2, []*catalog.Table{f.table, &newer}
	f.fakes.Metadata.Store(&meta)
	must(t, f.manager.cluster.Refresh(t.Context(), false))
	if err := f.write(func(context.Context) error { return f.tx.Catalog.use(&newer) }); !IsConflict(err) {
		t.Errorf("error %v", err)
	}
}

func TestTheDefinitionsOfATransactionAreBounded(t *testing.T) {
	f := newFixture(t)
	must(t, f.publish(10, "a"))
	mustFail(t, f.publish(11, strings.Repeat("b", metastore.MaxDefinitionBytes)), sqlstate.ProgramLimitExceeded)
	first := &f.tx.Catalog.definitions[0].draft
	first.bytes = metastore.MaxChangeBytes - first.bytes // That leaves room for one more.
	must(t, f.tx.Savepoint(t.Context(), stmtstate.None, "s"))
	must(t, f.publish(11, "b"))
	mustFail(t, f.publish(12, "c"), sqlstate.ProgramLimitExceeded)
	must(t, f.tx.RollbackTo(t.Context(), stmtstate.None, "s"))
	must(t, f.publish(12, "c"))
}
