package coordinator

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/internal/base/usage"
	"skein/sqlstate"
)

// This file adds what a run has used on its workers to the Meter of its statement, and enforces the Meter's limits.
//
// A worker reports at the end of each stream. If a run ends without a worker's final report, the gateway gets it in the
// background, so the client does not wait. Each worker also gets what is left of the limits, and stops by itself there. Only
// the sum over several workers needs the gateway, which polls them meanwhile.

const (
	// usagePatience bounds how long the record of a statement waits for the report of a worker.
	usagePatience = 2 * time.Second
	// These bound the interval at which the workers of a statement with limits are polled. It grows while they use nothing.
	limitPollMin, limitPollMax = 25 * time.Millisecond, 500 * time.Millisecond
)

// runUsage is what one run has used. It is safe for concurrent use.
type runUsage struct {
	meter *usage.Meter // of the statement; nil for background work

	mu      sync.Mutex
	workers []workerUsage
	budgets []*exec.Budget // of the coordinator fragments
}

// workerUsage is the latest report on one query of a run from one worker.
type workerUsage struct {
	addr, id string
	totals   usage.Totals
	final    bool
}

// index returns the position of a query in workers, or -1. The caller holds mu.
func (u *runUsage) index(addr, id string) int {
	return slices.IndexFunc(u.workers, func(w workerUsage) bool { return w.addr == addr && w.id == id })
}

// add counts what is new in a report. Reports may repeat, and overtake each other.
func (u *runUsage) add(addr, id string, report *pb.Usage) {
	u.mu.Lock()
	defer u.mu.Unlock()
	at := u.index(addr, id)
	if at < 0 {
		at, u.workers = len(u.workers), append(u.workers, workerUsage{addr: addr, id: id})
	}
	w, got := &u.workers[at], flightproto.DecodeUsage(report)
	old := w.totals
	w.totals = usage.Totals{
		CPU: max(old.CPU, got.CPU), Memory: max(old.Memory, got.Memory), Scanned: max(old.Scanned, got.Scanned), Fetched: max(old.Fetched, got.Fetched),
	}
	w.final = w.final || report.GetFinal()
	u.meter.Add(usage.Totals{CPU: w.totals.CPU - old.CPU, Memory: u.memory(), Scanned: w.totals.Scanned - old.Scanned, Fetched: w.totals.Fetched - old.Fetched})
}

// memory sums the peaks of the gateway and the workers. The caller holds mu.
func (u *runUsage) memory() (bytes int64) {
	for _, b := range u.budgets {
		bytes += b.Peak()
	}
	for _, w := range u.workers {
		bytes += w.totals.Memory
	}
	return bytes
}

// track counts the peak of a budget of the gateway, and returns that budget.
func (u *runUsage) track(b *exec.Budget) *exec.Budget {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.budgets = append(u.budgets, b)
	return b
}

// countMemory brings the statement's peak up to date.
func (u *runUsage) countMemory() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.meter.Add(usage.Totals{Memory: u.memory()})
}

func (u *runUsage) isFinal(q startedQuery) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	at := u.index(q.addr, q.id)
	return at >= 0 && u.workers[at].final
}

// noteUsage counts a worker's report, which may be nil. It ends the run if the statement has passed a limit.
func (r *run) noteUsage(addr, id string, report *pb.Usage) {
	if report == nil || r.usage.meter == nil {
		return
	}
	r.usage.add(addr, id, report)
	if err := r.usage.meter.Exceeded(); err != nil {
		r.abandon(err)
	}
}

// lacksUsage reports whether a worker can tell more about a query than it has.
func (r *run) lacksUsage(q startedQuery) bool {
	return r.usage.meter != nil && r.snap.Meta.Compatibility.Open(compat.StatementUsage) && !r.usage.isFinal(q)
}

// askUsage gets the current report on a query.
func (r *run) askUsage(ctx context.Context, q startedQuery) {
	ctx, cancel := context.WithTimeout(ctx, usagePatience)
	defer cancel()
	var progress *pb.ScanProgress
	conn, err := r.cluster.Workers().Conn(q.addr)
	if err == nil {
		progress, err = conn.FullProgress(ctx, q.id, q.authorization)
	}
	if err != nil {
		r.owner.log.Debug("a worker did not tell what a query has used", "query_id", q.id, "worker", q.addr, "err", err)
	}
	r.noteUsage(q.addr, q.id, progress.GetUsage())
}

// collectUsage gets the last report on a query that has ended by itself, in the background.
func (r *run) collectUsage(q startedQuery) {
	if !r.lacksUsage(q) {
		return
	}
	arrived := r.usage.meter.Expect(usagePatience)
	r.owner.cfg.Background.Go(func() {
		defer arrived()
		r.askUsage(r.owner.life, q)
	})
}

// cancel cancels a query in the background, and gets its last report.
func (r *run) cancel(q startedQuery) {
	arrived := func() {}
	if r.lacksUsage(q) {
		arrived = r.usage.meter.Expect(usagePatience)
	}
	r.owner.cfg.Background.Go(func() {
		r.owner.cancelAt(q, func(report *pb.Usage) {
			r.noteUsage(q.addr, q.id, report)
			arrived()
		})
	})
}

// withinUsageLimits runs stream for a statement with limits. It succeeds only if the whole run has stayed within them, so
// a write fails before its commit.
func (r *run) withinUsageLimits(ctx context.Context, to Sink, stream func(Sink) error) error {
	meter := r.usage.meter
	if err := meter.Exceeded(); err != nil {
		return err
	}
	// The batches of an export name files that are already written, which its job must learn of.
	if batch := to.Batch; batch != nil && r.job.files == nil {
		to.Batch = func(b *columnar.Batch) error {
			if err := meter.Exceeded(); err != nil {
				return err
			}
			return batch(b)
		}
	}
	polling, stop := context.WithCancel(ctx)
	var pollers sync.WaitGroup
	if len(r.placed.workers) > 1 {
		for _, addr := range r.placed.workers {
			pollers.Go(func() { r.pollUsage(polling, startedQuery{addr, r.id, r.authorization}) })
		}
	}
	err := stream(to)
	stop()
	pollers.Wait()
	if err == nil {
		meter.Await()
	}
	if exceeded := meter.Exceeded(); exceeded != nil && (err == nil || passedLimit(context.Cause(ctx))) {
		return exceeded
	}
	return err
}

// pollUsage asks for reports on a query, until ctx ends or one is final.
func (r *run) pollUsage(ctx context.Context, q startedQuery) {
	var last usage.Limits
	for pace := limitPollMin; ; {
		retry.Sleep(ctx, pace)
		if ctx.Err() != nil || !r.lacksUsage(q) {
			return
		}
		r.askUsage(ctx, q)
		pace = min(2*pace, limitPollMax)
		if left := r.usage.meter.Remaining(); left != last {
			pace, last = limitPollMin, left
		}
	}
}

// passedLimit reports whether an error is one of usage.Meter.Exceeded.
func passedLimit(err error) bool {
	reason := sqlstate.ReasonOf(err)
	return reason == sqlstate.QueryScan || reason == sqlstate.QueryFetch
}
