package twophase

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/internal/base/compat"
	"skein/internal/base/parallel"
	"skein/sqlstate"
)

// These bound the steps that share a call.
const (
	batchSteps = 32
	batchBytes = 2 << 20
)

// Reply is what Step returns.
type Reply struct {
	Response *pb.TransactResponse
	Worker   string
	Err      error
}

// batch holds steps of one transaction whose first attempts go to a worker in one call.
type batch struct {
	worker    string
	steps     []*pb.TransactRequest
	positions []int // of the steps in the caller's list
	bytes     int
}

// Steps is Step for the same step on several tablets, with one call to each worker. A step that fails there is retried
// alone. Steps passes each reply to handle, concurrently, and starts no further calls after an error of handle. The
// requests of a transaction must have the same authorization.
func (c *Client) Steps(ctx context.Context, snap *cluster.Snapshot, steps []*pb.TransactRequest, handle func(int, Reply) error) error {
	return c.eachBatch(snap, steps, func(b *batch) error { return c.runBatch(ctx, snap, b, handle) })
}

// notifyAll is Steps for steps whose failure is no error. Each call has a timeout. If no tablet has answered for a whole
// timeout, the remaining tablets are skipped.
func (c *Client) notifyAll(ctx context.Context, snap *cluster.Snapshot, steps []*pb.TransactRequest, timeout time.Duration,
	handle func(int, Reply)) {
	began := time.Now()
	var answered atomic.Int64 // how long after began
	_ = c.eachBatch(snap, steps, func(b *batch) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return c.runBatch(ctx, snap, b, func(i int, r Reply) error {
			handle(i, r)
			if r.Err == nil {
				answered.Store(int64(time.Since(began)))
			} else if time.Since(began)-time.Duration(answered.Load()) >= timeout {
				return context.DeadlineExceeded
			}
			return nil
		})
	})
}

// eachBatch groups steps by worker and transaction, and runs the batches with at most Parallelism steps in flight.
func (c *Client) eachBatch(snap *cluster.Snapshot, steps []*pb.TransactRequest, run func(*batch) error) error {
	type key struct{ worker, txn string }
	var batches []*batch
	open, largest := map[key]*batch{}, 1
	shares := len(steps) > 1 && snap.Meta.Compatibility.Open(compat.BatchedWrites)
	for i, step := range steps {
		k, size := key{txn: step.GetTransactionId()}, 0
		if shares {
			followSuccessor(snap, step)
			k.worker, _ = c.cluster.Workers().Place(snap, catalog.TabletID(step.GetTabletId())) // Step reports a failure.
			size = proto.Size(step)
		}
		b := open[k]
		if b == nil || k.worker == "" || len(b.steps) == batchSteps || b.bytes+size > batchBytes {
			b = &batch{worker: k.worker}
			open[k], batches = b, append(batches, b)
		}
		b.steps, b.positions, b.bytes = append(b.steps, step), append(b.positions, i), b.bytes+size
		largest = max(largest, len(b.steps))
	}
	limit := Parallelism
	if len(steps) > Parallelism {
		limit /= largest
	}
	return parallel.Each(len(batches), limit, func(i int) error { return run(batches[i]) })
}

// runBatch passes the final reply of each step to handle.
func (c *Client) runBatch(ctx context.Context, snap *cluster.Snapshot, b *batch, handle func(int, Reply) error) error {
	if len(b.steps) == 1 {
		return handle(b.positions[0], c.step(ctx, snap, b.steps[0], nil))
	}
	replies, concurrency := c.callBatch(ctx, snap, b), 1
	for _, r := range replies {
		if r.Err != nil {
			concurrency++
		}
	}
	errs := make([]error, len(replies)) // All steps have run, so an error must not hide the other replies.
	_ = parallel.Each(len(replies), concurrency, func(i int) error {
		errs[i] = handle(b.positions[i], c.step(ctx, snap, b.steps[i], &replies[i]))
		return nil
	})
	return cmp.Or(errs...)
}

// callBatch makes the first attempt of a batch's steps. A failure of the call is that of each step.
func (c *Client) callBatch(ctx context.Context, snap *cluster.Snapshot, b *batch) []Reply {
	var response *pb.TransactResponse
	conn, err := c.cluster.Workers().Conn(b.worker)
	if err == nil {
		response, err = c.sendBatch(ctx, snap, b)
	}
	replies := make([]Reply, len(b.steps))
	for i := range replies {
		r := &replies[i]
		r.Worker, r.Err = b.worker, err
		if err != nil {
			continue
		}
		r.Response = response.GetSteps()[i]
		r.Err = conn.StepFailure(ctx, r.Response)
		if r.Err != nil {
			c.cluster.Workers().ReportError(b.worker, r.Err)
		}
	}
	return replies
}

// sendBatch returns a response with an element for each step.
func (c *Client) sendBatch(ctx context.Context, snap *cluster.Snapshot, b *batch) (*pb.TransactResponse, error) {
	first := b.steps[0]
	if err := c.sign(ctx, first); err != nil {
		return nil, err
	}
	txn, envelope := first.GetTransactionId(), first.GetAuthorization()
	for _, step := range b.steps { // The batch has them once.
		step.TransactionId, step.Authorization = "", nil
	}
	request := &pb.TransactRequest{Step: pb.TransactRequest_BATCH, TransactionId: txn, Authorization: envelope, Steps: b.steps}
	r := c.call(ctx, snap, b.worker, first.GetStep(), request)
	for _, step := range b.steps {
		step.TransactionId, step.Authorization = txn, envelope
	}
	if answered := len(r.Response.GetSteps()); r.Err == nil && answered != len(b.steps) {
		return nil, flightproto.WithReason(flightproto.Unavailable,
			sqlstate.New(sqlstate.ConnectionFailure, "worker %s has answered %d of %d steps", b.worker, answered, len(b.steps)))
	}
	return r.Response, r.Err
}
