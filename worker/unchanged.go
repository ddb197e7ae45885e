package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/hlc"
	"skein/internal/schema/roworigin"
	"skein/sqlstate"
	"skein/storage"
)

// closeTimeout bounds the wait for one tablet, so that a replica which is cut off does not hold up the others' answers.
const closeTimeout = 3 * time.Second

// unchangedAction answers skein.unchanged.
func (s *Server) unchangedAction(ctx context.Context, body []byte) ([][]byte, error) {
	var request flightproto.UnchangedRequest
	if json.Unmarshal(body, &request) != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s is not a list of tablets", flightproto.ActionUnchanged)
	}
	if err := s.auth.authorize(ctx, flightproto.SubjectUnchanged, request.Authorization); err != nil {
		return nil, err
	}
	if err := observeRequest(s.cfg.Node, request.UpTo); err != nil {
		return nil, err
	}
	node, ok := s.cfg.Node.(realNode)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a node of type %T does not support %s", s.cfg.Node, flightproto.ActionUnchanged)
	}
	if !awaitPhysicalClock(ctx, s.cfg.Node.Clock(), request.UpTo) {
		request.Wake = true
	}
	var mu sync.Mutex
	var reply flightproto.UnchangedReply
	var group errgroup.Group
	group.SetLimit(concurrentReads)
	for _, id := range request.Tablets {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error {
			unchanged, closed := checkUnchanged(ctx, node.node.Host(), id, &request)
			mu.Lock()
			defer mu.Unlock()
			if unchanged && closed {
				reply.Unchanged = append(reply.Unchanged, id)
			} else if unchanged {
				reply.Idle = append(reply.Idle, id)
			}
			return nil
		})
	}
	_ = group.Wait() // no task fails
	result, err := json.Marshal(reply)
	return [][]byte{result}, cmp.Or(ctx.Err(), err)
}

// awaitPhysicalClock waits until the physical clock has passed a timestamp, and reports whether it has. A promise in memory
// then outlasts a restart, because replicas commit above the clock of their start. It does not wait for a clock that is
// not set, or has yet to catch up with its peers.
func awaitPhysicalClock(ctx context.Context, clock *hlc.Clock, timestamp uint64) bool {
	for ctx.Err() == nil {
		lag := hlc.TimeOf(timestamp).Sub(hlc.TimeOf(hlc.Physical(clock)))
		if lag < 0 || lag > hlc.DefaultMaxAhead {
			return lag < 0
		}
		select {
		case <-time.After(lag + time.Microsecond):
		case <-ctx.Done():
		}
	}
	return false
}

// checkUnchanged examines one replica. A failure counts as a change, and the read of the changes then reports it.
func checkUnchanged(ctx context.Context, host *consensus.Host, id catalog.TabletID, r *flightproto.UnchangedRequest) (unchanged, closed bool) {
	tablet, ok := host.Tablet(id)
	if !ok || !noCommitAfter(tablet, r.After) {
		return false, false
	}
	if at, marked := r.Marks[id]; marked && !slices.Contains(tablet.BackupMarks(), roworigin.Mark{Tablet: id, Time: at}) {
		return false, false
	}
	ctx, cancel := context.WithTimeout(consensus.FailFast(ctx), closeTimeout)
	defer cancel()
	var err error
	if closed = r.Wake; closed {
		err = host.ReadAt(ctx, id, r.UpTo)
	} else {
		closed, err = host.CloseIdle(ctx, id, r.UpTo)
	}
	if now, _ := host.Tablet(id); err != nil || now != tablet { // The replica may have been rebuilt during the wait.
		return false, false
	}
	snapshot, err := tablet.Snapshot(r.UpTo) // It fails beside a prepared transaction or a seal.
	if err != nil {
		return false, false
	}
	snapshot.Release()
	return noCommitAfter(tablet, r.After), closed
}

// noCommitAfter also asks the horizon, which stands in for the deletes that the target of a split has no history of.
func noCommitAfter(t *storage.Tablet, timestamp uint64) bool {
	return max(t.LastTimestamp(), t.OldestTimestamp()) <= timestamp
}
