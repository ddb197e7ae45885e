package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/base/parallel"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// A primary whose only replica is damaged cannot tell the outcome of its transactions. Their other participants may be
// intact. They commit if a neighbour already has. Otherwise they stay prepared until the history of the primary's table
// ends, because a salvage may still bring the commit record back.

// errPrimaryDamaged marks the error of a read that such a transaction blocks. The tablet that is read is intact.
var errPrimaryDamaged = errors.New("its only replica is damaged")

// primaryDamaged is that error.
func primaryDamaged(metadata *metastore.MetaSnapshot, table *catalog.Table, primary catalog.TabletID) error {
	kind, remedy := "table", "DROP TABLE and then VACUUM"
	if _, retired := metadata.RetiredByID(table.ID); retired { // Its name may belong to a restored table by now.
		kind, remedy = "the former table", "VACUUM"
	}
	return sqlstate.New(sqlstate.DataCorrupted, "the outcome of a transaction that wrote here is in tablet %d of %s %s, and %w",
		primary, kind, table.QualifiedName(), errPrimaryDamaged).
		WithHint("Try skein admin salvage. If that tablet is lost, run %s on %s, which ends the transaction.", remedy, table.QualifiedName())
}

// checkIntact returns XX001 if the only replica of a tablet is on this worker, and has stopped because of damage.
func (s *writeService) checkIntact(id catalog.TabletID) error {
	if _, open := s.node.Tablet(id); open {
		return nil
	}
	if table, tablet, only := s.onlyReplica(id); only {
		if err := s.replicas.stopped(table, tablet); sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
			return err
		}
	}
	return nil
}

// onlyReplica returns the descriptors of a tablet if it has one replica.
func (s *writeService) onlyReplica(id catalog.TabletID) (*catalog.Table, *catalog.Tablet, bool) {
	table := s.node.Metadata().TableOf(id)
	if table == nil {
		return nil, nil, false
	}
	tablet, ok := table.Tablet(id)
	return table, tablet, ok && len(tablet.Replicas) == 1
}

// isLocal reports whether each tablet of a table has its only replica on this worker.
func (r *resolver) isLocal(table *catalog.Table) bool {
	elsewhere := func(t catalog.Tablet) bool { return len(t.Replicas) != 1 || !hosts(&t, r.service.node.ID()) }
	return table != nil && !slices.ContainsFunc(table.Tablets, elsewhere)
}

// localTablets lists the tablets of the tables that are wholly on this worker.
func (r *resolver) localTablets() (ids []catalog.TabletID) {
	metastore.EachTable(r.service.node.Metadata(), func(table *catalog.Table) {
		if r.isLocal(table) {
			for _, tablet := range table.Tablets {
				ids = append(ids, tablet.ID)
			}
		}
	})
	return ids
}

// neighbours lists the local tablets if a participant is one of them. Unless a tablet moves meanwhile, all of them then
// decide from the same evidence. A table on several workers has other evidence, so it may commit after one tablet here
// has already aborted. If another tablet followed that commit, its table would have half of the transaction.
func (r *resolver) neighbours(participant catalog.TabletID) []catalog.TabletID {
	if !r.isLocal(r.service.node.Metadata().TableOf(participant)) {
		return nil
	}
	return r.localTablets()
}

// blocksAll reports whether the error of one attempt on a transaction would end the attempt on each other tablet too.
func (r *resolver) blocksAll(txn string, err error) bool {
	if !errors.Is(err, errPrimaryDamaged) {
		return false
	}
	_, found := r.committedOn(r.localTablets(), txn)
	return !found
}

// catchUp waits until some local tablets have replayed their logs. It skips those that are damaged.
func (r *resolver) catchUp(ctx context.Context, ids []catalog.TabletID) error {
	node, ok := r.service.node.(interface {
		ReadIndex(context.Context, catalog.TabletID) error
	})
	if !ok {
		return nil
	}
	return parallel.Each(len(ids), releaseCalls, func(i int) error {
		if r.service.checkIntact(ids[i]) != nil {
			return nil
		}
		if err := node.ReadIndex(ctx, ids[i]); err != nil {
			return fmt.Errorf("tablet %d may have committed the transaction, and cannot be read: %w", ids[i], err)
		}
		return nil
	})
}

// committedOn returns the commit timestamp of a transaction if one of some local tablets has committed it.
func (r *resolver) committedOn(ids []catalog.TabletID, txn string) (timestamp uint64, found bool) {
	for _, id := range ids {
		tablet, _ := r.service.node.Tablet(id)
		if stored, ok := tablet.(realTablet); ok {
			if result, _ := stored.Outcome(txn); result.Outcome == storage.Committed {
				return result.Timestamp, true
			}
		}
	}
	return 0, false
}
