package cluster

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Permit guarantees that some tables keep their ids and names up to a timestamp. It is the part of the metadata lease
// that one commit relies on.
//
// Invariant: a write is acknowledged only if its tables had their names at its commit timestamp. That depends only on
// the order of the meta group's log, and not on clocks.
type Permit struct {
	tables []*catalog.Table
	until  uint64
}

// PermitWrite must precede a commit of rows. tables are the definitions that the write was bound to. It needs the meta
// group's quorum unless the lease is valid. The Permit covers every timestamp that Now has returned. Afterwards, Now is
// above the tables' definitions, which may have committed ahead of the clocks. The caller has not committed yet, so an
// error is never ambiguous.
func (l *Lease) PermitWrite(ctx context.Context, tables ...*catalog.Table) (Permit, error) {
	var p Permit
	for _, t := range tables {
		// The meta group checks the lock of a draft. A write to an internal table is acknowledged to no client.
		if !t.Draft && !metastore.IsInternal(t.ID) {
			p.tables = append(p.tables, t)
			l.clock.Observe(t.Defined)
		}
	}
	if l.alone {
		p.until = l.local.grant(l.group.Current().Meta, p.tables, l.clock.Now()) // before Current, so that a later rename finds it
	} else if len(p.tables) > 0 {
		if err := l.requireLease(ctx, l.clock.Now()); err != nil {
			return Permit{}, err
		}
		p.until = l.closed.Load() // before Current, which then has all changes up to there
	}
	snap := l.group.Current()
	for _, t := range p.tables {
		if now, ok := snap.TableByID(t.ID); !ok || !sameName(t, now.Schema, now.Name) || now.WriteEpoch > t.WriteEpoch {
			return Permit{}, retry.AsStale(sqlstate.New(sqlstate.SerializationFailure,
				"table %s was dropped, replaced, renamed or altered before the write could commit", t.QualifiedName()).
				WithHint("Nothing was stored. Run the statement again."))
		}
	}
	return p, nil
}

// CommitTimestamp returns the current time, which it first moves above the definitions of some written tables.
func (l *Lease) CommitTimestamp(tables []*catalog.Table) uint64 {
	meta := l.group.Current().Meta
	for _, t := range tables {
		if !t.Draft {
			l.clock.Observe(l.floor.For(meta, t.ID, l.clock.Now))
		}
	}
	return l.clock.Now()
}

// Names returns the qualified names of the tables.
func (p Permit) Names() map[catalog.TableID]string {
	names := make(map[catalog.TableID]string, len(p.tables))
	for _, t := range p.tables {
		names[t.ID] = t.QualifiedName()
	}
	return names
}

// Acknowledge returns nil once a commit may be acknowledged to the client: every gateway reads above its timestamp, and
// its tables had their names at that timestamp. A commit within the Permit needs no message for that. An error has
// SQLSTATE 40003.
//
// A worker of release 0.4 may have committed below the timestamp of its table's definition. A read between the two timestamps
// resolves to the previous table, so the write takes effect at the definition's timestamp.
func (l *Lease) Acknowledge(ctx context.Context, p Permit, timestamp uint64) error {
	effective := timestamp
	for _, t := range p.tables {
		effective = max(effective, t.Defined)
	}
	if !l.clock.AwaitVisible(ctx, effective) {
		return sqlstate.New(sqlstate.UnknownTxnOutcome, "the write is stored, but other gateways may not see it yet, because its timestamp is ahead of the workers' clocks").
			WithHint("Do not repeat the statement. See the check \"clocks\" in skein.health.")
	}
	if timestamp <= p.until || len(p.tables) == 0 {
		return nil
	}
	// The only gateway makes every change itself, so a change that it has not seen is not acknowledged yet.
	if !l.alone && !l.awaitClosed(ctx, timestamp) {
		return sqlstate.New(sqlstate.UnknownTxnOutcome, "the write is stored, but table %s may have been dropped, replaced or renamed before it: %s",
			p.tables[0].QualifiedName(), l.noQuorumText()).
			WithHint("When the quorum is back, check whether the table has the rows before you repeat the statement.")
	}
	for _, t := range p.tables {
		if !hadName(l.group.Current().Meta, t, timestamp) {
			return sqlstate.New(sqlstate.UnknownTxnOutcome, "table %s was dropped, replaced or renamed while the write committed", t.QualifiedName()).
				WithDetail("The write is stored in the table that had the name before.").
				WithHint("Check whether the present table has the rows before you repeat the statement.")
		}
	}
	return nil
}

// awaitClosed reports whether the catalog could be closed up to a timestamp. A cancellation
// does not end the wait, because that would hide the outcome of a commit.
func (l *Lease) awaitClosed(ctx context.Context, timestamp uint64) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout/2)
	defer cancel()
	for timestamp > l.closed.Load() {
		if !l.awaitRenewal(ctx) {
			return timestamp <= l.closed.Load() // A renewal closes the catalog also if the time is disputed.
		}
	}
	return true
}

// hadName reports whether a table has its name still, or is known to have had it at a timestamp.
func hadName(meta *metastore.MetaSnapshot, t *catalog.Table, at uint64) bool {
	if now, ok := meta.Table(t.ID); ok && sameName(t, now.Schema, now.Name) {
		return true
	}
	stored, ok := meta.Stored(t.ID)
	if !ok {
		return false
	}
	at = max(at, t.Defined) // A worker's clock may lag behind the table's definition.
	for _, d := range meta.Definitions(stored, at) {
		if d.From <= at && at < d.Until {
			return sameName(t, d.Schema, d.Name)
		}
	}
	return false
}

func sameName(t *catalog.Table, schema, name string) bool {
	return t.Schema == schema && t.Name == name
}
