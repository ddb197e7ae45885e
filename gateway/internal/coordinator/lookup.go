package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/lookup"
	"skein/gateway/internal/routing"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/rules"
	"skein/internal/base/usage"
)

// errNeedsPlan means that a query is neither a lookup nor a short list of values, or that it is too large for a lookup. It has sent no rows.
var errNeedsPlan = errors.New("the query needs a distributed plan")

// keyLookup is one attempt of a query that reads a row by its primary key.
type keyLookup struct {
	*lookup.Plan
	cluster *cluster.Client
	snap    *cluster.Snapshot
	id      string
	tablet  catalog.TabletID
	replica string       // the address to read at, or "" for the leader
	locks   *txn.LockSet // nil unless the row is to be locked
}

// lookUp is attempt for a query that needs no fragments. It returns errNeedsPlan for any other.
func (c *Coordinator) lookUp(ctx context.Context, env txn.Env, id string, j *Job, to Sink, view txn.View, snap *cluster.Snapshot) error {
	k := keyLookup{cluster: c.cluster, snap: snap, id: id}
	if j.target != nil || j.files != nil || to.direct != nil || to.Analysis != nil || to.Validation != nil ||
		!env.Rules.On(rules.KeyLookup) {
		return errNeedsPlan
	}
	k.Plan = lookup.Match(j.Root, j.Binder())
	if k.Plan == nil {
		return errNeedsPlan
	}
	k.tablet = k.Tablet(k.snap)
	if k.tablet == 0 {
		return errNeedsPlan
	}
	if j.LocksRow && env.Tx != nil {
		k.locks = &env.Tx.Locks
	}
	release, err := c.admit(ctx, env.State, admission.Cost{}, false) // It starts no fragment, and so never waits.
	if err != nil {
		return err
	}
	defer release()
	view.Snapshot, err = c.readTimestamp(ctx, env, to, view)
	if err != nil {
		return err
	}
	var route *routing.Route
	if onlyReads(j, to) && len(view.Uncommitted) == 0 && !to.Retried && mayRoute(env.Rules, snap) {
		k.replica, route = c.routeLookup(env.User.Name, k.tablet, snap)
	}
	row, err := k.read(ctx, view)
	route.Release()
	if err != nil {
		return err
	}
	return c.emitLookup(ctx, env.State, k.Plan, row, to.Batch)
}

// RunOnBuffered runs the query of an UPDATE or DELETE by key, if txn.WriteSet.TakeBuffered has its row. It reports whether
// it has run.
func (c *Coordinator) RunOnBuffered(ctx context.Context, env txn.Env, p *lookup.Plan, emit BatchFunc) (bool, error) {
	row, err := env.Tx.Writes.TakeBuffered(p.Table, p.Key)
	if row == nil {
		return false, err
	}
	return true, c.emitLookup(ctx, env.State, p, p.Output(row, p.Table.Tablets[0].ID, txn.TakenRowID), emit)
}

// emitLookup computes the result of a lookup from its scan's output.
func (c *Coordinator) emitLookup(ctx context.Context, state stmtstate.State, p *lookup.Plan, row *columnar.Batch, emit BatchFunc) error {
	op, err := p.Result(ctx, row, func() *exec.Budget { return c.NewBudget(state).Until(ctx) })
	if err != nil {
		return err
	}
	defer op.Close()
	_, err = emitAll(ctx, op, emit)
	return err
}

// read returns the output of the query's scan, or nil if no row has the key.
func (k *keyLookup) read(ctx context.Context, view txn.View) (*columnar.Batch, error) {
	request := &pb.LookupRequest{
		TableId: uint64(k.Table.ID), TableVersion: k.Table.Version, TabletId: uint64(k.tablet), Snapshot: view.Snapshot, Key: k.Key, Columns: k.Columns(),
	}
	for _, own := range view.Uncommitted {
		if own.GetTabletId() != uint64(k.tablet) {
			continue
		}
		if row, err := k.Buffered(own); row != nil || err != nil {
			return row, err
		}
		request.Snapshot = cmp.Or(own.GetSnapshot(), view.Snapshot)
		request.Uncommitted = &pb.Uncommitted{Subtransactions: own.GetSubtransactions(), Deleted: own.GetDeleted()}
	}
	if proto.Size(request) > flightproto.MaxLookupBytes {
		return nil, errNeedsPlan
	}
	addr, err := k.address()
	if err != nil {
		return nil, err
	}
	if k.locks != nil {
		request.Lock = k.locks.EarlyRequest(k.Table, k.tablet)
	}
	response, err := k.send(ctx, addr, request)
	if request.GetLock() != nil {
		k.locks.NoteEarly(k.Table, request.GetLock(), addr, response)
	}
	switch {
	case err != nil:
		return nil, err
	case response.GetNeedsPlan():
		return nil, errNeedsPlan
	}
	k.cluster.Clock.Observe(response.GetClock())
	if err := usage.From(ctx).Exceeded(); err != nil {
		return nil, err
	}
	return k.Fetched(k.tablet, response)
}

func (k *keyLookup) address() (string, error) {
	if k.replica != "" {
		return k.replica, nil
	}
	return k.cluster.Workers().Place(k.snap, k.tablet)
}

func (k *keyLookup) send(ctx context.Context, addr string, request *pb.LookupRequest) (*pb.LookupResponse, error) {
	conn, err := k.cluster.Workers().Conn(addr)
	if err != nil {
		return nil, err
	}
	ticket := &pb.Ticket{QueryId: k.id, MetadataVersion: k.snap.Version(), Lookup: request}
	if lock := request.GetLock(); lock != nil {
		ticket.Authorization, err = k.cluster.Signer.SignFor(ctx, lock.GetTransactionId(), flightproto.Coverage{Tables: []catalog.TableID{k.Table.ID}})
	} else {
		ticket.Authorization, err = k.cluster.Signer.SignLookup(ctx, k.Table.ID)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer k.cluster.Lease.BeginPlan()()
	defer k.cluster.Monitor.HoldLease([]string{addr}, cancel)()
	meter := usage.From(ctx)
	meter.Stop()
	response, err := conn.LookUp(ctx, ticket)
	meter.Tick()
	if err == nil {
		meter.Add(flightproto.DecodeUsage(response.GetUsage()))
		return response, nil
	}
	if lost := context.Cause(ctx); flightproto.ReasonOf(lost) == flightproto.Unavailable {
		return nil, lost
	}
	k.cluster.Workers().ReportError(addr, err)
	return nil, fmt.Errorf("looking up a row at worker %s: %w", addr, err)
}
