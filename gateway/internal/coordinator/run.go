package coordinator

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/base/cpusched"
	"skein/internal/base/growstack"
	"skein/internal/base/usage"
	"skein/planner"
	"skein/sqlstate"
)

// run is one attempt of one query.
type run struct {
	env           txn.Env
	owner         *Coordinator
	cluster       *cluster.Client
	id            string // of the attempt
	snap          *cluster.Snapshot
	plan          *planner.Plan
	placed        *placement
	streams       []*flightproto.StreamSchema // schemas of the exchanges, if their batches are forwarded
	values        []*pb.Literal               // of the plan's parameters
	bind          planner.Binder              // binds the parameters of coordinator fragments; nil if they have none
	at            uint64                      // snapshot that all tablets are read at
	uncommitted   []*pb.Uncommitted           // writes of the transaction that the query sees
	sought        *pb.SoughtKeys              // see Sink.Sought
	resend        bool                        // see Sink
	authorization []byte                      // envelope for the workers
	brief         bool                        // see Template
	inline        []*pb.StartRequest          // the start requests, if tickets carry them
	pulls         []*flightproto.Puller       // of those tickets, if sessions carry them
	cancelPulls   context.CancelFunc
	spools        map[planner.FragmentID]*exec.Spool // of coordinator fragments with several consumers
	local         localPlan
	complete      atomic.Bool  // every row was read
	drained       atomic.Int32 // exchanges that the root has read to their end
	claimed       sync.Map     // addresses of the workers that have no unclaimed exchange left
	reported      atomic.Bool  // fetching the reports or notices has ended the query on the workers
	finishing     sync.Once
	analysis      *Analysis
	wantsNotices  bool         // the workers are asked for their notices at the end
	spill         int64        // the user's limit of spilled bytes on each node; 0 for the node's own
	budget        *exec.Budget // shared by the coordinator fragments if the user has limits; else nil
	profiles      profiles     // of an analyzed query
	priority      cpusched.Priority
	job           *Job
	abandon       context.CancelCauseFunc // ends the attempt
	restarts      restarted
	usage         runUsage
}

// sign returns the envelope that lets workers run the plan under an id.
func (r *run) sign(ctx context.Context, id string) ([]byte, error) {
	var data flightproto.Coverage
	for _, f := range r.plan.Fragments {
		data.Add(f)
	}
	return r.cluster.Signer.SignFor(ctx, id, data)
}

// stream starts the fragments and sends the root's rows to the sink.
func (r *run) stream(ctx context.Context, t *Template, j *Job, to Sink) error {
	began := time.Now()
	r.owner.cfg.Registry.setAttempt(r.env.ID, r)
	defer r.finish()
	// Workers must receive a cancellation at once, even if this goroutine is blocked by a client that does not read.
	r.owner.cfg.Background.Add(1)
	stop := context.AfterFunc(ctx, func() {
		defer r.owner.cfg.Background.Done()
		r.finish()
	})
	defer func() {
		if stop() {
			r.owner.cfg.Background.Done()
		}
	}()
	defer r.closePulls()
	if err := r.start(ctx); err != nil {
		return err
	}
	if to.Message != nil && t.forwards {
		err := r.forward(ctx, to.Message)
		r.complete.Store(err == nil)
		return err
	}
	if t.openHere {
		r.bind = j.Binder()
	}
	defer r.closeSpools()
	op, err := r.build(ctx, t.plan.Root())
	if err != nil {
		return fmt.Errorf("building the root fragment: %w", err)
	}
	defer op.Close()
	rows, err := emitAll(ctx, op, to.Batch)
	if err != nil {
		return err
	}
	r.complete.Store(true)
	if to.Analysis == nil && !r.wantsNotices {
		return nil
	}
	if err := op.Close(); err != nil {
		return fmt.Errorf("closing the root fragment: %w", err)
	}
	if r.wantsNotices {
		r.collectNotices(ctx)
	} else {
		to.Analysis.add(r.collect(ctx, j.Root, rows, began))
	}
	return nil
}

// emitAll sends an operator's rows to emit and counts them.
func emitAll(ctx context.Context, op exec.Operator, emit BatchFunc) (rows uint64, err error) {
	meter := usage.From(ctx)
	for {
		b, err := op.Next(ctx)
		if err != nil || b == nil {
			return rows, err
		}
		if b.Rows() == 0 {
			continue
		}
		rows += uint64(b.Rows())
		meter.Tick()
		err = emit(b)
		meter.Tick()
		if err != nil {
			return rows, err
		}
	}
}

// start registers the fragments with all their workers concurrently.
func (r *run) start(ctx context.Context) error {
	if started, err := r.startInline(ctx); started {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for addr, s := range r.placed.starts {
		group.Go(func() error {
			growstack.Now()
			if err := r.startAt(ctx, addr, r.request(s)); err != nil {
				return err
			}
			s.cached.Store(s.program != nil)
			return nil
		})
	}
	return group.Wait()
}

// startAt registers fragments with a worker. That computes nothing, so a worker that is slow counts as unavailable.
func (r *run) startAt(ctx context.Context, addr string, request *pb.StartRequest) error {
	conn, err := r.cluster.Workers().Conn(addr)
	if err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, r.owner.cfg.StartTimeout)
	defer cancel()
	deadline, _ := bounded.Deadline()
	resp, err := conn.StartFragments(bounded, request)
	if size := (*flightproto.SizeError)(nil); errors.As(err, &size) && size.Limit >= flightproto.MaxMessageBytes {
		return r.job.tooLarge(size)
	}
	// The deadline is sent to the worker, which may end the call just before it expires here.
	if err != nil && ctx.Err() == nil && (bounded.Err() != nil || time.Until(deadline) < r.owner.cfg.StartTimeout/10) {
		err = flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure,
			"worker %s did not accept the fragments of the query within %s", addr, r.owner.cfg.StartTimeout).
			WithHint("Check the worker and the network connection to it."))
	}
	if err != nil {
		r.reportError(addr, err)
		return fmt.Errorf("starting fragments on worker %s: %w", addr, err)
	}
	r.cluster.Clock.Observe(resp.GetClock())
	return nil
}

// request returns the start request for one worker.
func (r *run) request(s *start) *pb.StartRequest {
	req := r.newRequest(r.id, r.authorization, r.plan.MetadataVersion)
	req.Write, req.Measure = r.job.write, req.Measure || r.wantsNotices
	req.ForChange = r.job.ForChange
	if s.program == nil {
		req.Fragments, req.Exchanges = s.fragments, s.exchanges
		return req
	}
	req.PlanDigest, req.Parameters = s.digest[:], r.values
	if r.resend || !s.cached.Load() {
		req.Plan = s.program
	}
	return req
}

// newRequest returns a start request with the fields that all requests of a run share, and without fragments.
func (r *run) newRequest(id string, authorization []byte, version uint64) *pb.StartRequest {
	left := r.usage.meter.Remaining()
	return &pb.StartRequest{
		QueryId: id, Authorization: authorization, MetadataVersion: version, Snapshot: r.at, Uncommitted: r.uncommitted,
		LeaseMillis: uint32(r.owner.cfg.FragmentLease.Milliseconds()), MemoryBytes: uint64(r.env.QueryMemory()), SpillBytes: uint64(r.spill),
		ScanBytes: uint64(left.Scan), FetchBytes: uint64(left.Fetch), UserMemoryBytes: uint64(r.env.Settings.UserLimits().TotalMemory.Value),
		CpuWeight: uint32(r.priority.User.Weight), Background: r.priority.Background,
		Measure: r.analysis != nil, MeasureTime: r.analysis != nil && r.analysis.Timing,
		MeasurePaths: r.analysis != nil, MeasureBuffers: r.analysis != nil && r.analysis.Buffers, Sought: r.sought,
		QueryCache: r.env.UsesQueryCache() && r.snap.Meta.Compatibility.Open(compat.QueryCache),
	}
}

// reportError records what an error reveals about the state of a worker.
func (r *run) reportError(addr string, err error) {
	r.cluster.Workers().ReportError(addr, err)
	switch s := r.placed.starts[addr]; flightproto.ReasonOf(err) {
	case flightproto.UnknownPlan, flightproto.NotStarted: // The worker may have restarted and lost its plan cache.
		if s != nil {
			s.cached.Store(false)
		}
	}
}

// finish cancels the query, once, on the workers that may still have fragments, and gets the missing reports of its usage.
// It does so in the background, so that the client does not wait. The server waits for those goroutines on Close.
func (r *run) finish() {
	r.finishing.Do(func() {
		complete := r.complete.Load() && !r.restarts.any()
		ended := complete && (len(r.pulls) > 0 || r.reported.Load() || r.readsAll())
		for _, addr := range r.placed.workers {
			q := startedQuery{addr, r.id, r.authorization}
			if _, claimed := r.claimed.Load(addr); ended || complete && claimed { // Claimed fragments end with their consumers.
				r.collectUsage(q)
			} else {
				r.cancel(q)
			}
		}
		for _, q := range r.restarts.close() {
			r.cancel(q)
		}
	})
}

// readsAll reports whether a finished root has read every fragment to its end, so that none is still registered. Limits
// and joins may stop early, and the root does not read fragments that feed other workers.
func (r *run) readsAll() bool {
	if int(r.drained.Load()) == len(r.plan.Exchanges) {
		return true
	}
	root := r.plan.Root()
	for _, op := range root.Operators {
		switch op.(type) {
		case *planner.LimitOp, *planner.HashJoin, *planner.TopK, *planner.MergeSort, *planner.RecursiveOp:
			return false
		}
	}
	for _, x := range r.plan.Exchanges {
		if x.Consumer != root.ID {
			return false
		}
	}
	return true
}

// execute starts the fragments and sends the root's rows to the sink. If the role may not read the files of the query,
// the error is redacted. An error of the sink is not, because it concerns only rows of the result.
func (r *run) execute(ctx context.Context, t *Template, j *Job, to Sink) error {
	var refused error
	if batch := to.Batch; batch != nil {
		to.Batch = func(b *columnar.Batch) error {
			refused = batch(b)
			return refused
		}
	}
	defer r.usage.countMemory()
	var err error
	if r.usage.meter.Limited() {
		err = r.withinUsageLimits(ctx, to, func(to Sink) error { return r.stream(ctx, t, j, to) })
	} else {
		err = r.stream(ctx, t, j, to)
	}
	if err == nil || errors.Is(err, refused) || passedLimit(err) || !j.redacted && !planner.ReadsRedactedFiles(j.Root) {
		return err
	}
	return planner.WithoutFileContents(err)
}
