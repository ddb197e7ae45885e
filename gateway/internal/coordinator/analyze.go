package coordinator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/exec"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/planner"
)

const (
	// maxAnalyzed bounds the queries that EXPLAIN ANALYZE shows. An upsert may run many queries to look up keys.
	maxAnalyzed = 16
	// reportTimeout bounds waiting for one worker's report.
	reportTimeout = 10 * time.Second
)

// Analysis collects the measurements of a statement's queries for EXPLAIN ANALYZE.
type Analysis struct {
	// Timing asks for the time spent in each operator.
	Timing bool
	// Buffers asks for the I/O of each scan. It needs the gate compat.MeasuredBuffers.
	Buffers bool
	// Queries are the first queries that finished.
	Queries []*QueryProfile
	// Omitted counts the later queries.
	Omitted int
	// WritePath says how inserted or updated rows reached their table.
	WritePath string
}

// add records a finished query.
func (a *Analysis) add(r *QueryProfile) {
	if len(a.Queries) == maxAnalyzed {
		a.Omitted++
		return
	}
	a.Queries = append(a.Queries, r)
}

// Reset discards the measurements before a retry. It does nothing on a nil Analysis.
func (a *Analysis) Reset() {
	if a != nil {
		a.Queries, a.Omitted = nil, 0
	}
}

// QueryProfile holds the plan and the measurements of one query.
type QueryProfile struct {
	// Root is the optimized tree.
	Root planner.Node
	// Plan is the distributed plan.
	Plan *planner.Plan
	// Addresses has the worker of each fragment, or "" for the gateway.
	Addresses []string
	// Stats has the measurements of each fragment.
	Stats map[planner.FragmentID]*planner.FragmentStats
	// Unreported lists the workers that sent no measurements.
	Unreported []string
	// Rows is the row count of the result.
	Rows uint64
	// Started is when the fragments were started.
	Started time.Time
	time    time.Duration // from the start of fragments to the last row
}

// profiles are the measured fragments of the gateway.
type profiles struct {
	mu        sync.Mutex
	fragments map[planner.FragmentID]*exec.Profile
}

// profile measures a coordinator fragment if the query is analyzed.
func (r *run) profile(f *planner.Fragment) *exec.Profile {
	if r.analysis == nil {
		return nil
	}
	p := exec.NewProfile(r.analysis.Timing)
	r.profiles.mu.Lock()
	defer r.profiles.mu.Unlock()
	if r.profiles.fragments == nil {
		r.profiles.fragments = make(map[planner.FragmentID]*exec.Profile)
	}
	r.profiles.fragments[f.ID] = p
	return p
}

// collect gathers the measurements of all fragments after the root has finished and is closed. A worker that does not
// respond is listed in Unreported, and does not fail the statement.
func (r *run) collect(ctx context.Context, root planner.Node, rows uint64, began time.Time) *QueryProfile {
	out := &QueryProfile{
		Root: root, Plan: r.plan, Addresses: r.placed.address, Rows: rows, Started: began, time: time.Since(began),
		Stats: make(map[planner.FragmentID]*planner.FragmentStats),
	}
	for id, p := range r.profiles.fragments {
		out.Stats[id] = &planner.FragmentStats{Fragment: id, Time: out.time, Memory: p.Memory(), Operators: p.Operators()}
	}
	var mu sync.Mutex
	var group errgroup.Group
	for _, addr := range r.placed.workers {
		group.Go(func() error {
			fragments, err := r.fetchReport(ctx, addr)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.owner.log.Warn("a worker did not report on a measured query", "query_id", r.id, "worker", addr, "err", err)
				out.Unreported = append(out.Unreported, addr)
			}
			for i := range fragments {
				out.Stats[fragments[i].Fragment] = &fragments[i]
			}
			return nil
		})
	}
	_ = group.Wait() // errors are in the result
	r.reported.Store(true)
	return out
}

func (r *run) fetchReport(ctx context.Context, addr string) ([]planner.FragmentStats, error) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	conn, err := r.cluster.Workers().Conn(addr)
	if err != nil {
		return nil, err
	}
	fragments, err := conn.Report(ctx, r.id, r.authorization)
	if err != nil {
		return nil, err
	}
	for _, f := range fragments {
		if int(f.Fragment) >= len(r.placed.address) || r.placed.address[f.Fragment] != addr {
			return nil, fmt.Errorf("worker %s reports on fragment %d, which it does not run", addr, f.Fragment)
		}
	}
	return fragments, nil
}

// Explain distributes a tree without running it. The returned function names the worker that would run a fragment.
// target is nil unless workers write the rows.
func (c *Coordinator) Explain(ctx context.Context, state stmtstate.State, root planner.Node, target *planner.WriteTarget,
	forChange bool, snap *cluster.Snapshot) (*planner.Plan, func(planner.FragmentID) string, error) {
	plan, err := c.distribute(ctx, state, &Job{Root: root, target: target, ForChange: forChange}, snap)
	if err != nil {
		return nil, nil, err
	}
	plan.QueryID = "explain"
	worker := func(id planner.FragmentID) string {
		addr, err := c.cluster.Workers().PlaceFragment(snap, plan.Fragments[id])
		if err != nil {
			return "no known worker"
		}
		return addr
	}
	return plan, worker, nil
}
