package txn

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
	"skein/storage"
)

// Commit makes all writes and changes of the catalog visible at once, or none. It ends the
// transaction whatever the outcome. Only error 40003 leaves open whether it has committed.
func (t *Transaction) Commit(ctx context.Context) error {
	var cause error
	t.update(func() { t.running, cause = t.running+1, t.failure })
	if cause != nil {
		t.Rollback()
		return sqlstate.New(sqlstate.SerializationFailure, "the transaction was aborted, and nothing is committed").
			WithDetail("%s", describeCause(cause)).WithHint("Run the transaction again.")
	}
	err := t.inTurn(ctx, func(ctx context.Context) error {
		t.merge(1)
		err := t.commit(ctx, t.levels[0])
		if err == nil || sqlstate.CodeOf(err) == sqlstate.UnknownTxnOutcome {
			for _, writes := range t.levels[0].tables {
				t.free(writes)
			}
			t.levels[0] = &level{} // The tablets and the meta group own it now.
		}
		t.discard()
		t.end()
		return err
	})
	if !t.Ended() {
		t.Rollback()
	}
	if retry.NeedsReplan(err) {
		return sqlstate.New(sqlstate.SerializationFailure, "a table changed while the transaction committed, and nothing is committed").
			WithDetail("%s", describeCause(err)).WithHint("Run the transaction again.")
	}
	return err
}

func (t *Transaction) commit(ctx context.Context, all *level) error {
	changes := len(all.changes) > 0
	for id, writes := range all.tables {
		if t.dropped(id) {
			t.drop(writes)
			delete(all.tables, id)
		}
		changes = changes || writes.changesRows()
	}
	if !changes { // Rows that were only locked need no check.
		return nil
	}
	g := &Group{manager: t.manager, txn: t.id, snapshot: t.Snapshot()}
	staged := false
	for _, id := range slices.Sorted(maps.Keys(all.tables)) {
		has, err := t.addWriter(ctx, g, all.tables[id])
		if err != nil {
			return err
		}
		staged = staged || has
	}
	var err error
	switch g.writers = slices.DeleteFunc(g.writers, (*Writer).empty); {
	case len(all.changes) > 0:
		err = t.commitWithCatalog(ctx, g, all.changes)
	case len(g.writers) == 1 && !staged: // which may then take a single log entry
		g.writers[0].grouped = false
		_, err = g.writers[0].Commit(ctx)
	default:
		err = g.Commit(ctx)
	}
	for _, w := range g.writers {
		for _, p := range w.participants() {
			delete(t.locked, lockSite{p.tablet, p.committedAt}) // The commit has released these locks.
		}
	}
	t.manager.cluster.RequestStatus()
	return err
}

func (w *tableWrites) changesRows() bool {
	for _, tablet := range w.tablets {
		if len(tablet.staged) > 0 || !tablet.deleted.IsEmpty() {
			return true
		}
	}
	return w.rows > 0
}

// addWriter gives a group the writes to a table, and reports whether it has staged rows to absorb.
func (t *Transaction) addWriter(ctx context.Context, g *Group, writes *tableWrites) (staged bool, err error) {
	for _, tablet := range writes.tablets {
		staged = staged || len(tablet.staged) > 0
	}
	if staged { // A transaction that absorbs has no segments of its own.
		if err := t.flush(ctx, writes); err != nil && (writes.rows > 0 || sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded) {
			return false, err
		}
	}
	table, err := t.latest(writes.table)
	if err == nil {
		_, err = t.writesTo(table)
	}
	if err != nil {
		return false, err
	}
	w, err := g.Writer(ctx, table)
	if err != nil {
		return false, err
	}
	w.parent, w.held, w.rows, w.keys, w.references = t, writes.buffer, int64(writes.rows), writes.newKeys, writes.references
	for ordinal, tablet := range table.Tablets {
		from := writes.tablets[tablet.ID]
		if from == nil {
			continue
		}
		p := w.part(ordinal)
		p.deletes = *from.deleted.Clone()
		for ids := from.locked.Iterator(); ids.HasNext(); {
			if id := ids.Next(); id < storage.UncommittedRow {
				p.deletes.Add(id | storage.LockedRow)
			}
		}
		if w.deleted += int(p.deletes.GetCardinality()); len(from.staged) > 0 {
			p.absorbs, p.begun, p.result = from.staged, true, &pb.WriteResult{}
			w.rows++
		}
	}
	return staged, nil
}

// commitWithCatalog is two-phase commit with the meta group as the primary.
func (t *Transaction) commitWithCatalog(ctx context.Context, g *Group, changes []consensus.CatalogChange) error {
	defer g.endHeartbeats()
	c, request := t.manager.cluster, consensus.CommitTransaction{RequestID: t.id, Changes: changes}
	parts, err := g.stage(ctx)
	if err == nil && len(parts) > 0 {
		err = g.writers[0].prepare(ctx, parts, catalog.MetaGroupID)
		request.Timestamp = c.Now()
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		g.Abort()
		return retry.Cause(ctx, err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	version, err := c.Decide(ctx, consensus.MetaCommitTransaction, request, "the transaction was committed")
	if err != nil {
		if sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
			g.Abort()
		}
		return err
	}
	if len(parts) > 0 {
		g.writers[0].tellOthers(ctx, parts, request.Timestamp)
		c.AwaitVisible(ctx, request.Timestamp)
	}
	return c.SyncCommitted(ctx, version)
}
