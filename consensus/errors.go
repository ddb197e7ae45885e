package consensus

import (
	"context"
	"errors"

	"skein/internal/base/hlc"
	"skein/sqlstate"
)

// Errors that a caller may test with errors.Is. SQLState converts them to errors for users.
var (
	// ErrTabletNotHere: this node hosts no replica of the tablet. Refresh the
	// metadata and ask another node.
	ErrTabletNotHere = errors.New("tablet has no replica on this node")
	// ErrTabletReplaced: the tablet was split or merged, and the call had no effect. Refresh the metadata and retry on
	// the tablets that replaced it.
	ErrTabletReplaced = errors.New("the tablet was split or merged")
	// ErrOtherTablet: the tablet already runs here with different bounds or for a different table. Ids are never
	// reused, so one of the two descriptors is wrong.
	ErrOtherTablet = errors.New("the tablet already runs here with other bounds or for another table")
	// ErrNotReady: the replica or the node is starting or stopping. Retry soon.
	ErrNotReady = errors.New("not ready")
	// ErrUnavailable: no quorum answered in time. The outcome of a proposal is then ambiguous: it may still be applied.
	// Retrying it is safe.
	ErrUnavailable = errors.New("no quorum of replicas answered in time")
	// ErrBusy: the replica refused new entries until the caller's deadline, because earlier ones are not stored or
	// applied fast enough. It also matches ErrUnavailable.
	ErrBusy error = busyError{}
	// ErrBoundsNotLifted: the tablet's bounds forbid a command, and the meta group has not lifted them. The error also
	// matches its cause. Retry later, or on another node.
	ErrBoundsNotLifted = errors.New("the write needs the meta group to lift the tablet's bounds")
	// ErrReplicaFailed: the local replica stopped itself on an I/O error or on
	// damaged data, and stays stopped until the process restarts. After a lack of
	// disk space it resumes by itself.
	ErrReplicaFailed = errors.New("replica stopped after a failure")
	// ErrReplicaDamaged: data of the local replica fails its checksum, and the replica is being rebuilt. Retry on
	// another node.
	ErrReplicaDamaged = errors.New("replica is damaged and being rebuilt")
	// ErrNodeRefused: the cluster permanently refuses this node, because the node was removed or has a different data
	// directory than the cluster recorded.
	ErrNodeRefused = errors.New("the cluster refuses this node")
	// ErrMembership: the configured members differ from those that the group was
	// created with.
	ErrMembership = errors.New("configured members differ from the recorded ones")
)

type busyError struct{}

func (busyError) Error() string {
	return "the replica refuses new writes: the disks cannot keep up with the earlier ones"
}

// Is makes ErrBusy match ErrUnavailable.
func (busyError) Is(target error) bool { return target == ErrUnavailable }

// SQLState maps an error of this package to what a user should see. Errors that
// carry a SQLSTATE already are returned as they are; nil maps to nil.
func SQLState(err error) *sqlstate.Error {
	if err == nil {
		return nil
	}
	var known *sqlstate.Error
	switch {
	case errors.As(err, &known):
		return known
	case errors.Is(err, ErrTabletNotHere):
		return sqlstate.New(sqlstate.ConnectionFailure, "%w", err).WithHint("Refresh the table's placement and retry.")
	case errors.Is(err, ErrNotTransferred):
		return sqlstate.New(sqlstate.ObjectNotInState, "%w", err).WithHint("Check in skein.replicas that the target replica is running and has caught up, then retry.")
	case errors.Is(err, ErrTabletReplaced):
		return sqlstate.New(sqlstate.SerializationFailure, "%w", err).WithHint("Run the statement again.")
	case errors.Is(err, ErrNotReady):
		return sqlstate.New(sqlstate.CannotConnectNow, "%w", err).WithHint("Retry in a moment.")
	case errors.Is(err, ErrBusy):
		return sqlstate.New(sqlstate.ConnectionFailure, "%w", err).
			WithHint("Check whether other programs keep the workers' disks busy, and which replicas lag in skein.replicas. Then run the statement again, or load less data at a time.")
	case errors.Is(err, ErrUnavailable):
		return sqlstate.New(sqlstate.ConnectionFailure, "%w", err).WithHint("Check that a majority of the workers is running.")
	case errors.Is(err, ErrReplicaFailed):
		return sqlstate.New(sqlstate.IOError, "%w", err).WithHint("See the worker's log for the cause, then restart it.")
	case errors.Is(err, hlc.ErrClockAhead):
		return sqlstate.New(sqlstate.InternalError, "%w", err).WithHint("Synchronise the clocks of the cluster's machines.")
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return sqlstate.New(sqlstate.QueryCanceled, "%w", err)
	}
	return sqlstate.New(sqlstate.InternalError, "%w", err)
}
