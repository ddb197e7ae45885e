package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// silences remembers the prepared transactions whose primary has not answered the last question for their outcome. All requests
// that such a transaction blocks share that knowledge, so only the first of them waits for the whole time.
type silences struct {
	mu   sync.Mutex
	open map[preparedTxn]silence
}

// preparedTxn identifies a transaction on one of its participants.
type preparedTxn struct {
	tablet catalog.TabletID
	txn    string
}

type silence struct {
	since, asked time.Time // the first and the last question
	failure      error     // of the last question that has ended, or nil
}

// silenceLifetime is how long a silence lasts without a further question. The primary may have been back since.
const silenceLifetime = 2 * resolveTimeout

// ask records that a question is on its way. The caller passes its result to answered.
func (s *silences) ask(key preparedTxn) (answered func(error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[preparedTxn]silence{}
	}
	now := time.Now()
	known := s.open[key]
	s.open[key] = silence{since: cmp.Or(known.since, now), asked: now, failure: known.failure}
	return func(err error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if known, open := s.open[key]; open && err != nil {
			known.failure = err
			s.open[key] = known
		} else {
			delete(s.open, key)
		}
	}
}

func (s *silences) of(key preparedTxn) (_ silence, open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, open := s.open[key]
	return known, open
}

func (s *silences) empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open) == 0
}

// expire forgets the transactions that nobody asks for anymore.
func (s *silences) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.open, func(_ preparedTxn, known silence) bool { return time.Since(known.asked) > silenceLifetime })
}

// unanswered lists the prepared transactions of a tablet whose primary has not answered the last question.
func (r *resolver) unanswered(id catalog.TabletID) []storage.InDoubt {
	if r.silences.empty() {
		return nil
	}
	tablet, hosted := r.service.node.Tablet(id)
	if !hosted {
		return nil
	}
	return slices.DeleteFunc(tablet.InDoubt(), func(t storage.InDoubt) bool {
		_, open := r.silences.of(preparedTxn{id, t.Txn})
		return !open
	})
}

// unreachablePrimary returns an error if the primary of one of some transactions has not answered for a time. A primary that
// applies a large commit answers late too, so a timeout counts only if the coordinator is gone.
func (r *resolver) unreachablePrimary(doubt *storage.InDoubtError, atLeast time.Duration) error {
	for _, t := range doubt.Txns {
		known, open := r.silences.of(preparedTxn{doubt.Tablet, t.Txn})
		if !open || time.Since(known.since) < atLeast {
			continue
		}
		mayBeBusy := known.failure == nil || errors.Is(known.failure, context.DeadlineExceeded)
		if !mayBeBusy || !r.coordinatorAlive(t.Txn, r.service.cfg.askAfter()) {
			return errPrimaryUnreachable(r.service.node.Metadata(), doubt.Tablet, t, known.failure)
		}
	}
	return nil
}

// errBlockedByPrimary marks the errors of errPrimaryUnreachable.
var errBlockedByPrimary = errors.New("cannot be reached")

// errPrimaryUnreachable is the error of a request to a tablet that is in doubt about a transaction. failure may be nil.
func errPrimaryUnreachable(metadata *metastore.MetaSnapshot, blocked catalog.TabletID, t storage.InDoubt, failure error) error {
	subject := fmt.Sprintf("tablet %d", blocked)
	if table := metadata.TableOf(blocked); table != nil {
		subject = "table " + table.QualifiedName()
	}
	place, remedy := describePrimary(metadata, t.Primary)
	detail := fmt.Sprintf("Tablet %d has prepared transaction %s, and may neither commit nor abort it by itself.", blocked, t.Txn)
	if failure != nil {
		first, _, _ := strings.Cut(failure.Error(), "\n") // There is a line for each replica.
		detail += fmt.Sprintf(" The last question failed: %s.", strings.TrimSuffix(first, "."))
	}
	return sqlstate.New(sqlstate.ConnectionFailure, "%s waits for a transaction whose outcome is in %s, which %w", subject, place, errBlockedByPrimary).
		WithDetail("%s", detail).WithHint("%s", remedy)
}

// describePrimary says where an outcome is, and how to make it available.
func describePrimary(metadata *metastore.MetaSnapshot, primary catalog.TabletID) (place, remedy string) {
	const recovery = "If a majority is lost for good, run skein admin recover."
	if primary == catalog.MetaGroupID {
		return "the meta group", "Start the workers that are down, and run the statement again. " + recovery
	}
	if now := metadata.Follow(primary); len(now) > 0 {
		primary = now[0]
	}
	table, kind := metadata.TableOf(primary), "table"
	if table == nil {
		table, kind = droppedTableOf(metadata, primary), "the former table"
	} else if _, retired := metadata.RetiredByID(table.ID); retired {
		kind = "the former table"
	}
	if table == nil {
		return fmt.Sprintf("the other participants of the dropped tablet %d", primary), "Start the workers that are down, and run the statement again."
	}
	tablet, _ := table.Tablet(primary)
	place = fmt.Sprintf("tablet %d of %s %s on %s", primary, kind, table.QualifiedName(), describeWorkers(metadata, tablet.Replicas))
	if len(tablet.Replicas) > 1 {
		return place, "Start those of the workers that are down, and run the statement again. " + recovery
	}
	return place, fmt.Sprintf("Start that worker, and run the statement again. If its data is lost, replace the worker, "+
		"and run DROP TABLE and then VACUUM on %s, which ends the transaction.", table.QualifiedName())
}

// droppedTableOf finds the table of a tablet that has yet to hand over its commit records.
func droppedTableOf(metadata *metastore.MetaSnapshot, id catalog.TabletID) *catalog.Table {
	for _, dropped := range metadata.Dropped {
		if _, has := dropped.Table.Tablet(id); has {
			return dropped.Table
		}
	}
	return nil
}

func describeWorkers(metadata *metastore.MetaSnapshot, replicas []catalog.Replica) string {
	names := make([]string, len(replicas))
	for i, replica := range replicas {
		names[i] = fmt.Sprint(replica.Node)
		if node, known := metadata.Node(replica.Node); known && node.FlightAddress != "" {
			names[i] += " (" + node.FlightAddress + ")"
		}
	}
	if len(names) == 1 {
		return "worker " + names[0]
	}
	return "workers " + strings.Join(names, ", ")
}

// checkLeader refuses a question for an outcome while the primary has no leader. Its coordinator may be alive, but cannot decide.
func (s *writeService) checkLeader(primary catalog.TabletID) error {
	node, ok := s.node.(realNode)
	if !ok {
		return nil
	}
	_, known := node.Leader(primary)
	if primary == catalog.MetaGroupID {
		known = node.MetaStatus().Leader != 0
	}
	if known {
		return nil
	}
	return sqlstate.New(sqlstate.ConnectionFailure, "its replica on worker %d knows no leader", node.ID())
}
