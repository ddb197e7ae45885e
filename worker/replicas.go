package worker

import (
	"context"
	"errors"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/sqlstate"
)

// localReplicas finds this node's tables and tablet replicas. Its errors tell a
// gateway whether to retry here, try another worker or plan again.
type localReplicas struct {
	node Node
	wait time.Duration // for newer metadata, or for a replica to start
}

// table resolves a table in the newest metadata this worker has applied.
func (r *localReplicas) table(id catalog.TableID) (*catalog.Table, error) {
	table, ok := r.node.Metadata().Table(id)
	if !ok {
		return nil, flightproto.WithReason(flightproto.StaleMetadata,
			sqlstate.New(sqlstate.UndefinedTable, "table %d does not exist any more", id).WithHint("Run the statement again."))
	}
	return table, nil
}

// awaitMetadata waits, with a timeout, until this worker has the metadata version that a plan was made with.
func (r *localReplicas) awaitMetadata(ctx context.Context, version uint64) error {
	if r.node.Metadata().Version >= version {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.wait)
	defer cancel()
	if err := r.node.WaitMetadata(ctx, version); err != nil {
		return flightproto.WithReason(flightproto.Unavailable,
			sqlstate.New(sqlstate.CannotConnectNow, "worker knows metadata version %d and waited in vain for version %d: %w",
				r.node.Metadata().Version, version, err))
	}
	return nil
}

// replica returns the local replica of a tablet. It waits, with a timeout, for a replica that is starting, because a
// table may be used as soon as it is created.
func (r *localReplicas) replica(ctx context.Context, table *catalog.Table, tablet *catalog.Tablet) (Tablet, error) {
	if t, ok := r.node.Tablet(tablet.ID); ok {
		return t, nil
	}
	if !hosts(tablet, r.node.ID()) {
		return nil, r.moved(table, tablet)
	}
	if err := r.stopped(table, tablet); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, r.wait)
	defer cancel()
	poll := newPoll(time.Millisecond, 50*time.Millisecond)
	for poll.wait(ctx) {
		if t, ok := r.node.Tablet(tablet.ID); ok {
			return t, nil
		}
	}
	if _, known := r.node.Metadata().Table(table.ID); !known {
		_, err := r.table(table.ID)
		return nil, err
	}
	return nil, flightproto.WithReason(flightproto.Unavailable,
		sqlstate.New(sqlstate.CannotConnectNow, "the replica of tablet %d of table %s on node %d is not running", tablet.ID, table.QualifiedName(), r.node.ID()).
			WithHint("Retry in a moment."))
}

// current installs a version of a table in the local replica of a tablet. It fails if the replica already has a newer
// version. A draft is never installed.
func (r *localReplicas) current(ctx context.Context, table *catalog.Table, tablet *catalog.Tablet) error {
	replica, err := r.replica(ctx, table, tablet)
	if err != nil {
		return err
	}
	switch known := replica.Table(); {
	case known.Version > table.Version:
		return staleTable(known, table.Version)
	case known.Version < table.Version && !table.Draft:
		return replica.SetTable(table)
	}
	return nil
}

// staleTable refuses work that was planned for another version of a table.
func staleTable(table *catalog.Table, planned uint64) error {
	return flightproto.WithReason(flightproto.StaleMetadata, sqlstate.New(sqlstate.SerializationFailure,
		"the statement was planned for version %d of table %s, which is at version %d", planned, table.QualifiedName(), table.Version).
		WithHint("Run the statement again."))
}

// stopped returns an error with the reason if the local replica of a tablet has stopped itself. The replica recovers
// only after disk space is freed, a restart or a rebuild, so a reader should not wait for it.
func (r *localReplicas) stopped(table *catalog.Table, tablet *catalog.Tablet) error {
	for _, status := range r.node.Tablets() {
		if status.Tablet == tablet.ID && status.OutOfSpace {
			err := sqlstate.New(sqlstate.DiskFull, "the replica of tablet %d of table %s on node %d has stopped for lack of disk space: %s",
				tablet.ID, table.QualifiedName(), r.node.ID(), status.Failure).
				WithHint("Free space on that worker's data volume. The replica then resumes by itself.")
			if len(tablet.Replicas) == 1 {
				return err
			}
			return flightproto.WithReason(flightproto.Unavailable, err)
		}
		if status.Tablet == tablet.ID && status.Failure != "" {
			if status.Findings.Damage != "" && len(tablet.Replicas) == 1 { // No retry can help.
				return sqlstate.New(sqlstate.DataCorrupted, "the only replica of table %s is damaged: %s", table.QualifiedName(), status.Failure)
			}
			return flightproto.WithReason(flightproto.Unavailable,
				sqlstate.New(sqlstate.ConnectionFailure, "the replica of tablet %d of table %s on node %d has stopped: %s",
					tablet.ID, table.QualifiedName(), r.node.ID(), status.Failure).
					WithHint("A replica of several is rebuilt when it is damaged. Else mend what the message names and restart the worker."))
		}
	}
	return nil
}

// moved is the error of work on a tablet whose replicas are on other nodes.
func (r *localReplicas) moved(table *catalog.Table, tablet *catalog.Tablet) error {
	return flightproto.WithReason(flightproto.TabletMoved,
		sqlstate.New(sqlstate.ConnectionFailure, "tablet %d of table %s has no replica on node %d",
			tablet.ID, table.QualifiedName(), r.node.ID()).
			WithHint("Refresh the table's placement and retry."))
}

func hosts(tablet *catalog.Tablet, node catalog.NodeID) bool {
	for _, replica := range tablet.Replicas {
		if replica.Node == node {
			return true
		}
	}
	return false
}

// damaged converts an error from reading a pinned snapshot into the error for the reader. If the data is corrupt and
// other replicas exist, the local replica is rebuilt and the reader is redirected to the others.
func (r *localReplicas) damaged(id catalog.TabletID, pinned interface{ Err() error }, err error) error {
	if sqlstate.CodeOf(err) != sqlstate.DataCorrupted || errors.Is(err, errPrimaryDamaged) {
		return err
	}
	if stopped := pinned.Err(); stopped != nil { // its data is being removed
		return flightproto.WithReason(flightproto.Unavailable,
			sqlstate.New(sqlstate.CannotConnectNow, "the replica of tablet %d was stopped while it was read: %w", id, stopped).
				WithHint("Retry in a moment."))
	}
	if r.node.ReportDamage(id, err) {
		return flightproto.WithReason(flightproto.Unavailable, err)
	}
	return err
}
