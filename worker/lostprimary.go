package worker

import (
	"errors"

	"skein/catalog"
	"skein/sqlstate"
	"skein/storage"
)

// A primary whose only replica is damaged cannot tell the outcome of its transactions. Their other participants may be
// intact. They commit if one of them already has. Otherwise they stay prepared until the primary's table is dropped for
// good, because a salvage may still bring the commit record back.

// errPrimaryDamaged marks the error of a read that such a transaction blocks. The tablet that is read is intact.
var errPrimaryDamaged = errors.New("its only replica is damaged")

// primaryDamaged is that error.
func primaryDamaged(table *catalog.Table, primary catalog.TabletID) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the outcome of a transaction that wrote here is in tablet %d of table %s, and %w",
		primary, table.QualifiedName(), errPrimaryDamaged).
		WithHint("Try skein admin salvage. If that tablet is lost, run DROP TABLE and then VACUUM on %s, which rolls the transaction back.",
			table.QualifiedName())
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

// committedHere returns the commit timestamp of a transaction if any replica on this worker has committed it.
func (r *resolver) committedHere(txn string) (timestamp uint64, found bool) {
	for _, status := range r.service.node.Tablets() {
		tablet, _ := r.service.node.Tablet(status.Tablet)
		if stored, ok := tablet.(realTablet); ok {
			if result, _ := stored.Outcome(txn); result.Outcome == storage.Committed {
				return result.Timestamp, true
			}
		}
	}
	return 0, false
}
