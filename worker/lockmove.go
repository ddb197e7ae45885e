package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/base/compat"
	"skein/internal/base/parallel"
	"skein/internal/base/strictjson"
	"skein/internal/proto/lockmove"
	"skein/sqlstate"
	"skein/worker/internal/locktable"
)

// lockMoveTimeout bounds one message about moving locks.
const lockMoveTimeout = time.Second

// lockMover implements lockmove.Mover. The comment of that package has the steps and an example.
//
// Invariant: a lock that a gateway has been granted is seen by every later export. A request therefore takes its locks
// first, and then calls awaitSettled, which holds the reply back if an export may have missed them.
type lockMover struct {
	service *writeService
	// transfers has a channel for each tablet whose leadership is being handed over. The end of the attempt closes it.
	transfers sync.Map
}

func (m *lockMover) enabled() bool {
	return m.service.node.Metadata().Compatibility.Open(compat.ReroutedWrites)
}

// Immovable implements lockmove.Mover.
func (m *lockMover) Immovable(tablet catalog.TabletID) []string {
	if !m.enabled() {
		return m.service.locks.Oversized(tablet, 0)
	}
	return m.service.locks.Oversized(tablet, locktable.MaxMovedRows)
}

// ToLeader implements lockmove.Mover.
func (m *lockMover) ToLeader(ctx context.Context, tablet catalog.TabletID, to catalog.NodeID) (done func()) {
	if !m.enabled() {
		return func() {}
	}
	ended := make(chan struct{})
	m.transfers.Store(tablet, ended) // This precedes the export, so that awaitSettled holds back any lock that the export misses.
	if grants := m.service.locks.Export(lockmove.Export{Tablet: tablet, To: []catalog.TabletID{tablet}}).Grants; len(grants) > 0 {
		if _, err := m.send(ctx, to, lockmove.Request{Install: &lockmove.Install{Tablet: tablet, Grants: grants}}); err != nil {
			m.service.log.Warn("the locks of a tablet did not reach its next leader", "tablet", tablet, "err", err)
		}
	}
	return func() {
		m.transfers.CompareAndDelete(tablet, ended)
		close(ended)
	}
}

// ToTargets implements lockmove.Mover.
func (m *lockMover) ToTargets(ctx context.Context, sources []lockmove.Source, targets []catalog.TabletID) error {
	grants, errs := make([][]lockmove.Grant, len(targets)), []error(nil)
	for _, source := range sources {
		exported, err := m.exportSource(ctx, source.Tablet, targets)
		if exported.Omitted != "" {
			err = fmt.Errorf("the locks of transaction %s cannot leave tablet %d", exported.Omitted, source.Tablet)
		}
		errs = append(errs, err, m.distribute(exported.Grants, source, targets, grants))
	}
	// The locks that did arrive are installed even after an error, because the driver may publish the targets anyway.
	for i, target := range targets {
		if len(grants[i]) > 0 {
			_, err := m.sendToLeader(ctx, target, lockmove.Request{Install: &lockmove.Install{Tablet: target, Grants: grants[i]}})
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// exportSource asks a source's leader for its locks. While the gate is closed no lock moves, and it only reports an open
// transaction that has row locks on this worker.
func (m *lockMover) exportSource(ctx context.Context, source catalog.TabletID, targets []catalog.TabletID) (lockmove.Reply, error) {
	if !m.enabled() {
		return lockmove.Reply{Omitted: cmp.Or(m.Immovable(source)...)}, nil
	}
	return m.sendToLeader(ctx, source, lockmove.Request{Export: &lockmove.Export{Tablet: source, To: targets}})
}

// distribute adds a source's grants to those of each target, and notes the new row ids for their owners. Every target
// gets all keys, because a lock on a key of another tablet blocks nobody.
func (m *lockMover) distribute(grants []lockmove.Grant, source lockmove.Source, targets []catalog.TabletID, to [][]lockmove.Grant) error {
	type destination struct {
		owner  string
		target int
	}
	moved := map[destination]map[uint64]uint64{}
	var errs []error
	for _, g := range grants {
		// Each target first gets the grant without its rows. The rows are then added to that last grant of their target.
		locked := g.Rows
		clear(g.Rows[:])
		for i := range to {
			to[i] = append(to[i], g)
		}
		for mode, rows := range locked {
			err := source.Locate(rows, func(row uint64, target int, id uint64) {
				part, where := &to[target][len(to[target])-1], destination{g.Owner, target}
				if moved[where] == nil {
					moved[where] = map[uint64]uint64{}
				}
				part.Rows[mode], moved[where][row] = append(part.Rows[mode], id), id
			})
			errs = append(errs, err)
		}
	}
	for where, ids := range moved {
		m.service.locks.NoteMoved(where.owner, lockmove.MovedRows{Source: source.Tablet, Target: targets[where.target], IDs: ids})
	}
	return errors.Join(errs...)
}

// releaseCopies passes a release on to all workers, because the copies may have moved again. Those on an unreachable
// worker expire.
func (m *lockMover) releaseCopies(release lockmove.Release) {
	nodes := m.service.node.Metadata().InUse()
	_ = parallel.Each(len(nodes), releaseCalls, func(i int) error {
		if _, err := m.send(m.service.ctx, nodes[i].ID, lockmove.Request{Release: &release}); err != nil {
			m.service.log.Debug("a release of moved locks did not reach a worker", "txn", release.Owner, "err", err)
		}
		return nil
	})
}

// awaitSettled waits while a tablet's locks are being moved. It fails if a split or merge has replaced the tablet.
func (m *lockMover) awaitSettled(ctx context.Context, table *catalog.Table, id catalog.TabletID) error {
	if ended, ok := m.transfers.Load(id); ok {
		select {
		case <-ended.(chan struct{}):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	tablet, _ := m.service.node.Tablet(id)
	stored, ok := tablet.(realTablet)
	// The driver exports only after the transactions with staged rows have ended. Until then they may need more locks, so a
	// seal alone must not hold requests back.
	cutsOver := func() bool {
		seal := stored.Seal()
		return seal.Sealed && seal.Unfinished == 0
	}
	if !ok || !cutsOver() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lockWait)
	defer cancel()
	for poll := newPoll(time.Millisecond, 20*time.Millisecond); cutsOver(); {
		if m.service.node.Metadata().Replaced(id) {
			return flightproto.TabletReplaced(table, id)
		}
		if !poll.wait(ctx) {
			return errSealed(id)
		}
	}
	return nil
}

// elsewhere reports whether another worker has a tablet's locks, or is about to get them.
func (m *lockMover) elsewhere(id catalog.TabletID) bool {
	if _, leaving := m.transfers.Load(id); leaving {
		return true
	}
	leader, known := m.service.node.Leader(id)
	return known && leader != m.service.node.ID()
}

func (m *lockMover) sendToLeader(ctx context.Context, id catalog.TabletID, request lockmove.Request) (lockmove.Reply, error) {
	leader, known := m.service.node.Leader(id)
	if !known {
		return lockmove.Reply{}, fmt.Errorf("tablet %d has no leader", id)
	}
	return m.send(ctx, leader, request)
}

// send runs a request on a worker, which may be this one.
func (m *lockMover) send(ctx context.Context, to catalog.NodeID, request lockmove.Request) (reply lockmove.Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, lockMoveTimeout)
	defer cancel()
	if to == m.service.node.ID() {
		return m.serve(ctx, request)
	}
	node, ok := m.service.node.Metadata().Node(to)
	if !ok || node.Lost || node.FlightAddress == "" {
		return reply, sqlstate.New(sqlstate.ConnectionFailure, "worker %d has no address", to)
	}
	request.Authorization, err = m.service.auth.signed(flightproto.SubjectKeep)
	if err != nil {
		return reply, err
	}
	conn, err := m.service.pool.Conn(node.FlightAddress)
	if err != nil {
		return reply, err
	}
	return conn.MoveLocks(ctx, request)
}

// action answers skein.move_locks.
func (m *lockMover) action(ctx context.Context, body []byte) ([][]byte, error) {
	var request lockmove.Request
	if len(body) > flightproto.MaxMessageBytes || strictjson.Unmarshal(body, &request) != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s is not a request about locks", flightproto.ActionMoveLocks)
	}
	if err := m.service.auth.authorize(ctx, flightproto.SubjectKeep, request.Authorization); err != nil {
		return nil, err
	}
	reply, err := m.serve(ctx, request)
	if err != nil {
		return nil, err
	}
	result, err := json.Marshal(reply)
	return [][]byte{result}, err
}

// serve runs a request on this worker's locks.
func (m *lockMover) serve(ctx context.Context, request lockmove.Request) (reply lockmove.Reply, _ error) {
	switch locks := m.service.locks; {
	case request.Export != nil:
		if node, ok := m.service.node.(realNode); ok { // This replica must have applied the seal, or awaitSettled would let later locks pass.
			if err := node.ReadIndex(ctx, request.Export.Tablet); err != nil {
				return reply, err
			}
		}
		reply = locks.Export(*request.Export)
	case request.Install != nil:
		locks.Install(*request.Install)
	case request.Release != nil:
		// A tablet that is still replicating the owner's commit stays locked until it has applied that.
		locks.ReleaseCopies(*request.Release, m.service.committing.tabletsOf(request.Release.Owner)...)
	default:
		reply.Rows = locks.Moved(request.RowsOf)
	}
	return reply, nil
}
