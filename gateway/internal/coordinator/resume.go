package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sentrows"
	"skein/gateway/internal/txn"
	"skein/internal/base/errtext"
	"skein/internal/exec/mem"
	"skein/planner"
	"skein/sqlstate"
)

// sentRowsDisk bounds the files of all sentrows.Filters of a gateway that has no spill limit.
const sentRowsDisk = 4 << 30

// readHoldLife is how long a snapshot is held after the last rows. A client that has stopped reading must not keep the
// deleted rows of all tables for ever.
const readHoldLife = 10 * time.Minute

// resumable is an attempt that continues if it loses a worker after its first rows. It then runs its tree again at the
// same snapshot, and drops the rows that the sink has.
type resumable struct {
	owner *Coordinator
	env   txn.Env
	id    string
	job   *Job
	view  txn.View // gets its snapshot in the first run
	to    Sink

	sent     *sentrows.Filter // nil before the first rows
	received bool             // the current run has returned rows
	refused  error            // by the sink or by sent
	reruns   int
}

func (r *resumable) run(ctx context.Context, snap *cluster.Snapshot) error {
	defer r.close()
	lost := r.owner.runPlan(ctx, r.env, r.id, r.job, r.sink(), &r.view, snap)
	if r.sent == nil || !r.mayContinue(ctx, lost) {
		return lost
	}
	// A rolling restart can interrupt one run for each worker before any run gets past the sent rows.
	err := lost
	for fruitless := 0; r.received && r.mayContinue(ctx, err) && fruitless <= len(snap.Meta.Nodes); fruitless++ {
		before := r.sent.Rows()
		if err = r.resume(ctx, err); r.sent.Rows() > before {
			fruitless = 0
		}
	}
	if errors.Is(err, sentrows.ErrDiffers) || err != nil && lacksHistory(r.tree(r.owner.cluster.Current()), err) {
		return notResumed(lost, err)
	}
	return err
}

func (r *resumable) close() {
	if r.sent != nil {
		r.sent.Close()
		r.owner.cluster.Reads.Release(r.id)
	}
}

func (r *resumable) mayContinue(ctx context.Context, err error) bool {
	return ctx.Err() == nil && r.refused == nil && retry.IsTransient(err)
}

// resume starts runs until one returns rows, and returns the outcome of that run.
func (r *resumable) resume(ctx context.Context, lost error) error {
	c := r.owner
	r.received = false
	budget := exec.NewBudget("query", c.MemoryLimit(r.env.State)/4, c.UserBudget(r.env.State)).Until(ctx)
	budget = mem.LimitSpill(budget, r.env.Settings.UserLimits().Spill.Value)
	env := &exec.Env{Budget: budget, SpillDir: c.cfg.SpillDir, MaxSpill: c.cfg.Planner.MaxSpill}
	if err := r.sent.Rewind(ctx, env.Shared()); err != nil {
		return notResumed(lost, err)
	}
	c.log.Info("a query was interrupted after its first rows, it is resumed", "query_id", r.id, "rows", r.sent.Rows(), "err", lost)
	if err := c.cluster.Backoff(ctx, 0, lost); err != nil {
		return err
	}
	return retry.Usual.Do(ctx, c.cluster.Backoff, func(retry.Attempt) (bool, error) {
		err := r.rerun(ctx)
		return !r.received && r.mayContinue(ctx, err), err
	})
}

func (r *resumable) rerun(ctx context.Context) error {
	snap := r.owner.cluster.Current()
	if err := r.view.Check(snap); err != nil {
		return err
	}
	job, to := *r.job, r.sink()
	job.Root, job.Templates = r.tree(snap), nil
	to.Verify, to.Retried, to.resend, to.resumed = nil, true, true, true
	r.reruns++
	if err := r.owner.runPlan(ctx, r.env, fmt.Sprintf("%s-r%d", r.id, r.reruns), &job, to, &r.view, snap); err != nil {
		return err
	}
	return r.sent.Finish()
}

// tree returns the job's tree, with historical reads of the tables that were altered or dropped since the snapshot. The
// query is not bound again, so it keeps its columns and policies.
func (r *resumable) tree(snap *cluster.Snapshot) planner.Node {
	var rewrite func(planner.Node) planner.Node
	rewrite = func(n planner.Node) planner.Node {
		if scan, ok := n.(*planner.Scan); ok && scan.Files == nil {
			past := *scan
			if now, ok := snap.TableByID(scan.Table.ID); !ok || now.Version != scan.Table.Version {
				past.Table = asOf(scan.Table, r.view.Snapshot, r.view.Uncommitted)
			}
			return &past
		}
		inputs := slices.Clone(n.Inputs())
		if len(inputs) == 0 {
			return n
		}
		for i := range inputs {
			inputs[i] = rewrite(inputs[i])
		}
		return planner.Rebuild(n, inputs, planner.NodeExprs(n))
	}
	return rewrite(r.job.Root)
}

// asOf returns a definition that reads a table at a snapshot, whatever happens to the table later. Such a read sees no
// uncommitted writes, so asOf returns the table itself if there are any.
func asOf(t *catalog.Table, snapshot uint64, uncommitted []*pb.Uncommitted) *catalog.Table {
	if t.System || t.Draft || len(uncommitted) > 0 {
		return t
	}
	return t.At(snapshot)
}

// sink returns the sink of a run.
func (r *resumable) sink() Sink {
	to := r.to
	to.Batch = func(b *columnar.Batch) error { return r.send(r.filter().Batch(b)) }
	if to.Message != nil {
		to.Message = func(m *flightproto.Message) error {
			rest, err := r.filter().Message(m)
			if rest == nil && err == nil {
				return r.note(r.to.Message(m))
			}
			m.Release()
			return r.send(rest, err)
		}
	}
	return to
}

// filter notes that rows have arrived, and returns the Filter for them.
func (r *resumable) filter() *sentrows.Filter {
	r.received = true
	if r.sent == nil {
		r.sent = sentrows.NewFilter(r.job.Root, r.to.Schema, r.owner.sentRows)
	}
	if r.sent.Err() == nil {
		r.owner.cluster.Reads.Renew(r.id, r.view.Snapshot, time.Now().Add(readHoldLife))
	}
	return r.sent
}

func (r *resumable) send(b *columnar.Batch, err error) error {
	if err == nil && b.Rows() > 0 {
		err = r.to.Batch(b)
	}
	if err == nil {
		err = r.sent.Flush(r.to.Batch)
	}
	return r.note(err)
}

// note remembers that rows which count as sent may not have been.
func (r *resumable) note(err error) error {
	r.refused = cmp.Or(r.refused, err)
	return err
}

// notResumed adds to the error that has interrupted a result why the result cannot continue.
func notResumed(lost, why error) error {
	return flightproto.WithReason(flightproto.ReasonOf(lost),
		sqlstate.New(sqlstate.CodeOf(lost), "%s; the result cannot be resumed: %s", errtext.BeforeCode(lost.Error()), errtext.BeforeCode(why.Error())).
			WithHint("Discard the rows that have arrived, and run the statement again."))
}
