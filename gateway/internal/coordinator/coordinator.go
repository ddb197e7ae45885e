package coordinator

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skein/catalog"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/routing"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/base/cpusched"
	"skein/internal/base/usage"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar/sessionfn"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

// Config configures a Coordinator.
type Config struct {
	Cluster  *cluster.Client   // reaches the workers and the meta group
	Ledger   *admission.Ledger // admits plans
	Registry *Registry         // lists the running statements
	Planner  planner.Options   // for distributing plans
	Logger   *slog.Logger      // must not be nil
	// SystemTables returns the reader of the system tables for one execution of a plan, whose coordinator fragments have
	// no parameters. The transaction may be nil. The integer is the plan's read timestamp, or 0 if the plan has not
	// taken the snapshot of its transaction.
	SystemTables func(txn.Env, uint64, *cluster.Snapshot, *planner.Plan, *exec.Budget) exec.TableReader
	// AdmissionWait receives the seconds that each queued plan has waited.
	AdmissionWait prometheus.Observer

	Budget      *exec.Budget // memory of all fragments on the gateway
	QueryMemory int64        // bytes of Budget that one query may use
	SpillDir    string       // where the gateway's fragments spill
	Files       *store.Store // where the gateway's fragments write files

	StartTimeout  time.Duration // bounds starting fragments on one worker
	FragmentLease time.Duration // how long workers keep fragments that nobody pulls
	FirstRowsWait time.Duration // how long forwarded rows wait for all producers to start; 0 is the default
	DirectLife    time.Duration // how long the tickets of direct endpoints are valid
	ClosedWorkers bool          // clients cannot connect to workers

	// Background tracks tasks that outlive their query, such as cancel requests.
	Background *sync.WaitGroup
}

// Coordinator runs distributed queries. It is safe for concurrent use.
type Coordinator struct {
	// CancelOnGateways cancels a statement through the gateway that runs it. If set, it is before the first query.
	CancelOnGateways func(ctx context.Context, id string) (found bool, _ error)

	cfg     Config
	cluster *cluster.Client
	log     *slog.Logger
	life    context.Context // of the background tasks

	balancer routing.Balancer
	sentRows *mem.SpillSpace // of all resumable queries
}

// New returns a Coordinator. Its background tasks stop retrying when life ends.
func New(life context.Context, cfg Config) *Coordinator {
	cfg.FirstRowsWait = cmp.Or(cfg.FirstRowsWait, defaultFirstRowsWait)
	sentRows := mem.NewSpillSpace(cfg.SpillDir, cmp.Or(cfg.Planner.MaxSpill, sentRowsDisk), cfg.Budget, nil)
	return &Coordinator{cfg: cfg, cluster: cfg.Cluster, log: cfg.Logger, life: life, sentRows: sentRows}
}

// Run executes a job and sends its rows to a sink. env.Tx may be nil. Run retries after a worker failure or stale metadata,
// but only while the sink has received no rows. See also Sink.Resumable.
func (c *Coordinator) Run(ctx context.Context, env txn.Env, id string, j *Job, to Sink) error {
	return retry.Usual.Do(ctx, c.cluster.Pause(env.State, env.Tx), func(a retry.Attempt) (bool, error) {
		if a.Cause != nil && retry.IsStale(a.Cause) && c.altered(j.Root) {
			return false, retry.AsStale(a.Cause) // the plan must be bound anew
		}
		emitted := false
		once := to.TrackOutput(&emitted)
		once.resend = a.N > 1
		rewind := sessionfn.Mark(ctx)
		err := c.attempt(ctx, env, id+"."+strconv.Itoa(a.N), j, once)
		if err != nil && planner.ChangesState(j.Root) {
			rewind() // The next attempt must not build on what set_config has done in this one.
		}
		switch {
		case err == nil || ctx.Err() != nil:
			return false, retry.Cause(ctx, err)
		case !emitted && !to.Retried && lacksHistory(j.Root, err): // A follower may retain less history than its leader.
			to.Retried = true
			return true, retry.AtOnce
		case !emitted && !a.Last && outgrewCover(err):
			to.unrouted = true
			return true, retry.AtOnce
		case emitted && flightproto.ReasonOf(err) == flightproto.Unavailable:
			return false, c.cluster.ReportHistoryGone(ctx, retry.Interrupted(err), ScannedTables(j.Root, nil))
		case emitted || a.Last || !retry.IsTransient(err):
			return false, c.cluster.ReportHistoryGone(ctx, err, ScannedTables(j.Root, nil))
		case flightproto.ReasonOf(err) == flightproto.UnknownPlan:
			return true, retry.AtOnce // The next attempt includes the plan.
		}
		to.Retried = true
		if c.altered(j.Root) || errors.Is(err, ErrRedefined) {
			return false, err
		}
		c.log.Info("query attempt failed, trying again", "query_id", id, "attempt", a.N, "err", err)
		return true, err
	})
}

// lacksHistory reports whether a plan may have failed because a replica has no history of the time that it reads.
func lacksHistory(root planner.Node, err error) bool {
	return sqlstate.CodeOf(err) == sqlstate.ObjectNotInState && readsPast(root)
}

func readsPast(root planner.Node) bool {
	return slices.ContainsFunc(ScannedTables(root, nil), func(t *catalog.Table) bool { return t.AsOf != 0 })
}

// altered reports whether the cached metadata shows that a table has changed since the plan was bound.
func (c *Coordinator) altered(root planner.Node) bool {
	if scan, ok := root.(*planner.Scan); ok && scan.Files == nil {
		if scan.Table.AsOf != 0 { // A historical read never becomes stale, and each attempt looks up its tablets again.
			return false
		}
		now, known := c.cluster.Current().Meta.Table(scan.Table.ID)
		return known && (now.Version != scan.Table.Version || now.Layout != scan.Table.Layout)
	}
	return slices.ContainsFunc(root.Inputs(), c.altered)
}

// template returns the plan to run a job with. With leadersOnly, the plan gives followers no optional work. The caller
// ends the Route, also after an error.
func (c *Coordinator) template(ctx context.Context, state stmtstate.State, j *Job, to Sink, snap *cluster.Snapshot,
	leadersOnly bool) (t *Template, route *routing.Route, err error) {
	if leadersOnly {
		state.Rules = withLeadersOnly(state.Rules)
	}
	switch {
	case j.target != nil:
		t, err = c.writeTemplate(ctx, state, j, snap)
	case j.files != nil:
		t, err = c.fileWriteTemplate(ctx, state, j, snap)
	default:
		set := j.templatesFor(state, snap, to.Schema)
		v := &set.forLeaders
		if !leadersOnly {
			v, route = c.route(state.User.Name, set, j, to, snap)
		}
		t, err = c.currentTemplate(ctx, state, j, snap, set, v)
	}
	return t, route, err
}

// attempt runs a job at one snapshot.
func (c *Coordinator) attempt(ctx context.Context, env txn.Env, id string, j *Job, to Sink) error {
	given := to.Snapshot
	j, to, err := c.runSubqueries(ctx, env, id, j, to)
	if err != nil {
		return err
	}
	if to.Snapshot != given {
		defer c.cluster.Reads.Release(subqueryHold(id))
	}
	view := txn.View{Snapshot: to.Snapshot}
	if env.Tx != nil {
		if view, err = env.Tx.View(ctx, env.State, j.Root, j.Binder(), to.CheckAt, c.verifier(ctx, env.State, to)); err != nil {
			return err
		}
	}
	snap := c.cluster.Current()
	if err := view.Check(snap); err != nil {
		return err
	}
	if err := c.lookUp(ctx, env, id, j, to, view, snap); !errors.Is(err, errNeedsPlan) {
		return err
	}
	if err := c.runValues(ctx, env, j, to, view); !errors.Is(err, errNeedsPlan) {
		return err
	}
	if to.Validation != nil {
		view.Uncommitted = append([]*pb.Uncommitted{to.Validation}, to.Others...)
	}
	if to.Resumable && len(snap.Meta.Nodes) > 1 {
		return (&resumable{owner: c, env: env, id: id, job: j, view: view, to: to}).run(ctx, snap)
	}
	return c.runPlan(ctx, env, id, j, to, &view, snap)
}

// runTemplate waits for admission, gives the view a snapshot if it has none, and runs one distributed plan. It fails if a
// worker becomes unreachable.
func (c *Coordinator) runTemplate(ctx context.Context, env txn.Env, id string, j *Job, to Sink,
	view *txn.View, snap *cluster.Snapshot) (err error) {
	// The plan avoids followers in three cases. A follower may lack the transaction's uncommitted rows. It may have
	// caused the last attempt to fail. It may lack the history that a write reads, and a write is not retried.
	writesPast := (j.target != nil || j.files != nil) && readsPast(j.Root)
	t, route, err := c.template(ctx, env.State, j, to, snap, len(view.Uncommitted) > 0 || to.Retried || writesPast)
	if route != nil {
		defer func() { route.End(err == nil) }()
		to = to.beforeRows(route.Release) // From then on the client sets the pace, and may leave the workers idle.
	}
	if err != nil {
		return err
	}
	release, err := c.admit(ctx, env.State, t.cost, to.Validation != nil || to.resumed)
	if err != nil {
		return err
	}
	defer release()
	view.Snapshot, err = c.readTimestamp(ctx, env, to, *view)
	if err != nil {
		return err
	}
	if err := c.checkBounds(ctx, env, j, view, snap); err != nil {
		return err
	}
	placed, err := t.place(c.cluster.Workers(), snap)
	if err != nil {
		return err
	}
	priority := cpusched.Priority{User: env.User, Background: j.Background}
	ctx, cancel := context.WithCancelCause(cpusched.NewTask(priority).Attach(ctx))
	defer cancel(nil)
	defer c.cluster.Lease.BeginPlan()()
	defer c.cluster.Monitor.HoldLease(placed.workers, cancel)()
	r := &run{owner: c, env: env, cluster: c.cluster, id: id, snap: snap, plan: t.plan, placed: placed, streams: t.streams, brief: t.brief, at: view.Snapshot, uncommitted: view.Uncommitted, analysis: to.Analysis, abandon: cancel, job: j}
	r.usage.meter = usage.From(ctx)
	ctx = flightproto.WithPlacement(ctx, r)
	if snap.Meta.Compatibility.Open(compat.SoughtKeys) {
		r.sought = to.Sought
	}
	r.resend, r.wantsNotices, r.priority = to.resend, awaitsNotices(ctx, t.plan, to), priority
	if limits := env.Settings.UserLimits(); limits.Memory.Value > 0 || limits.Spill.Value > 0 {
		r.spill = limits.Spill.Value
		r.budget = r.newBudget(ctx)
	}
	r.values, err = t.parameters(j)
	if err != nil {
		return err
	}
	r.authorization, err = r.sign(ctx, id)
	if err != nil {
		return err
	}
	if to.direct != nil {
		err = to.direct(ctx, r, t)
	} else {
		err = r.execute(ctx, t, j, to)
	}
	if lost := context.Cause(ctx); err != nil && flightproto.ReasonOf(lost) == flightproto.Unavailable {
		return lost
	}
	if err != nil && route != nil && route.Cover >= 0 {
		return coverError{err}
	}
	return err
}

// readTimestamp returns the verified snapshot of a query that has been admitted.
func (c *Coordinator) readTimestamp(ctx context.Context, env txn.Env, to Sink, view txn.View) (uint64, error) {
	if env.Tx != nil && view.Snapshot != 0 {
		return view.Snapshot, nil
	}
	at := cmp.Or(view.Snapshot, c.cluster.Clock.Now())
	return at, c.verifier(ctx, env.State, to)(at)
}

// NeedsRebind reports whether a query failed because its tables have changed since it was bound.
func (c *Coordinator) NeedsRebind(err error, root planner.Node) bool {
	reason := flightproto.ReasonOf(err)
	return reason == flightproto.StaleMetadata || retry.TableGone(err) || (reason == flightproto.TabletSplit && c.altered(root))
}

// admit reserves the cost of a plan. The caller calls release when the plan has ended. A query that validates a commit
// bypasses the queue, because admitted queries may be waiting for that commit.
func (c *Coordinator) admit(ctx context.Context, state stmtstate.State, n admission.Cost, validates bool) (release func(), err error) {
	plans := state.Plans
	p, err := c.cfg.Ledger.Reserve(ctx, state.User, n, validates || plans != nil && plans.Admitted.Load() > 0)
	if err != nil {
		return nil, err
	}
	if p.Waited > 0 {
		c.cfg.AdmissionWait.Observe(p.Waited.Seconds())
	}
	if plans != nil {
		plans.Admitted.Add(1)
		plans.Outermost.CompareAndSwap(nil, p)
	}
	return func() {
		if plans != nil {
			plans.Admitted.Add(-1)
			plans.Outermost.CompareAndSwap(p, nil)
		}
		p.Release()
	}, nil
}

// HasQueue reports whether plans are waiting for admission.
func (c *Coordinator) HasQueue() bool { return c.cfg.Ledger.Stats().Waiting > 0 }

// MemoryLimit returns the bytes that a statement may use on the gateway.
func (c *Coordinator) MemoryLimit(state stmtstate.State) int64 {
	if asked := state.QueryMemory(); asked > 0 {
		return min(asked, c.cfg.QueryMemory)
	}
	return c.cfg.QueryMemory
}

// NewBudget returns a budget whose limit is MemoryLimit.
func (c *Coordinator) NewBudget(state stmtstate.State) *exec.Budget {
	return exec.NewBudget("query", c.MemoryLimit(state), c.UserBudget(state))
}

// UserBudget returns the parent for the budgets of a statement, which enforces the max_total_memory of its user.
func (c *Coordinator) UserBudget(state stmtstate.State) *exec.Budget {
	return mem.ForUser(c.cfg.Budget, state.User, state.Settings.UserLimits().TotalMemory.Value)
}
