package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/internal/base/growstack"
	"skein/internal/exec/operator"
	"skein/internal/exec/shapefit"
	"skein/planner"
	"skein/sqlstate"
	"skein/storage"
)

// env is what a fragment runs with.
func (s *fragmentService) env(f *fragment) *exec.Env {
	tables := &tableReader{service: s, query: f.query}
	env := &exec.Env{
		Tables:      tables,
		Exchanges:   &exchangeReader{service: s, fragment: f},
		Parallelism: max(1, s.cfg.parallelism/s.registry.siblings(f)),
		Budget:      f.query.budget,
		SpillDir:    s.cfg.spillDir,
		MaxSpill:    spillLimit(f.plan, s.cfg.spillLimit),
		Spilled:     &s.spilled,
		WriteFiles:  s.cfg.writeFiles,
	}
	env.Files = func(scan *planner.FileScan, parallelism int) []exec.Operator {
		return s.openFiles(f.query, scan, parallelism)
	}
	if f.query.measured {
		f.profile = exec.NewProfile(f.query.timed)
		env.Profile = f.profile
	}
	if f.query.write != nil {
		env.Write = func(input exec.Operator, plan *planner.TabletWrite) exec.Operator {
			return newWriter(s.resolver.service, f.query, plan, input, env.Shared())
		}
	}
	if f.keys != nil {
		env.Keys = func(ctx context.Context) *exec.KeyUnion { return f.keys.wait(ctx, s.cfg.joinKeyWait) }
	}
	shared := env.Shared()
	if env.MaxSpill > 0 {
		tables.limited = operator.SpillSpace(shared)
	}
	return shared
}

// spillLimit returns the bytes that a fragment may spill on a worker with its own limit, or 0 for the default.
func spillLimit(f *planner.Fragment, own uint64) uint64 {
	shares := uint64(max(f.SpillShares, 1))
	return min(lowerLimit(f.MaxSpill, own), math.MaxInt64/shares) * shares
}

// siblings counts the fragments on this worker, including f, that consume partitions of the same rows and scan nothing.
// They have equal work, so they share the cores equally.
func (r *registry) siblings(f *fragment) int {
	source := func(f *fragment) (planner.FragmentID, bool) {
		first, ok := f.plan.Operators[0].(*planner.ExchangeSource)
		if !ok || slices.ContainsFunc(f.plan.Operators, func(op planner.Operator) bool {
			_, scans := op.(*planner.TabletScan)
			return scans
		}) {
			return 0, false
		}
		x := f.inputs[first.Exchange].exchange
		if x == nil {
			return 0, false
		}
		return x.Producer, x.Kind == planner.HashRepartitionExchange
	}
	producer, ok := source(f)
	if !ok {
		return 1
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for _, other := range f.query.fragments {
		if p, ok := source(other); ok && p == producer {
			n++
		}
	}
	return max(n, 1)
}

// lowerLimit is the lower of two limits, where 0 means that a limit is not set.
func lowerLimit(a, b uint64) uint64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// open builds a fragment's operators, which start pulling their inputs.
func (s *fragmentService) open(ctx context.Context, f *fragment, env *exec.Env) (exec.Operator, error) {
	op, err := exec.Build(ctx, f.plan.Operators, env)
	if err != nil {
		return nil, fmt.Errorf("building fragment %d of query %s: %w", f.plan.ID, f.query.id, err)
	}
	if err := matches(op.Schema(), f.outputs[0]); err != nil {
		return nil, errors.Join(err, op.Close())
	}
	return op, nil
}

// matches checks that a fragment's schema is the schema of its exchange.
func matches(got *arrow.Schema, out *output) error {
	x, want := out.exchange, out.exchange.Schema
	same := got.NumFields() == want.NumFields()
	for i := 0; same && i < want.NumFields(); i++ {
		same = arrow.TypeEqual(got.Field(i).Type, catalog.PhysicalType(want.Field(i).Type))
	}
	if !same {
		return sqlstate.New(sqlstate.InternalError, "fragment %d yields %s where exchange %d promises %s", x.Producer, got, x.ID, want)
	}
	return nil
}

// send passes a fragment's rows on until its end.
func (s *fragmentService) send(ctx context.Context, f *fragment, to *flightproto.BatchWriter) (err error) {
	growstack.Now()
	f.query.meter.Tick()
	defer f.query.meter.Stop()
	ctx, began := f.query.meter.Attach(f.query.task.Attach(ctx)), time.Now()
	op, err := s.open(ctx, f, s.env(f))
	if err != nil {
		return err
	}
	defer func() {
		if closeErr := op.Close(); err == nil && closeErr != nil {
			err = fmt.Errorf("closing fragment %d of query %s: %w", f.plan.ID, f.query.id, closeErr)
		}
		if f.profile != nil {
			f.stats = s.measured(f, began)
		}
	}()
	if top := f.portions(); top != nil {
		return s.sendPortions(ctx, f, op, top, to)
	}
	if len(f.inputs) == 0 && f.query.scans.scattered() {
		to.Gather()
	}
	return drain(ctx, op.Next, func(b *columnar.Batch) error { return sent(func() error { return to.Write(b) }) })
}

// drain sends all non-empty batches.
func drain[T any, B interface {
	*T
	Rows() int
}](ctx context.Context, next func(context.Context) (B, error), emit func(B) error) error {
	for {
		batch, err := next(ctx)
		if err != nil || batch == nil {
			return err
		}
		if batch.Rows() == 0 {
			continue
		}
		if err := emit(batch); err != nil {
			return err
		}
	}
}

// ended converts the error that stopped a fragment into the error for its consumers. A real failure also cancels the
// query's other local fragments, so that none waits for rows that will not be used.
func (s *fragmentService) ended(ctx context.Context, f *fragment, err error) error {
	if err == nil {
		return nil
	}
	// A consumer that runs the fragment's parts itself stops them with a cause of its own, which a scan then returns.
	if ctx.Err() != nil && (isCancellation(err) || errors.Is(err, context.Cause(ctx))) {
		return context.Cause(ctx)
	}
	if errors.Is(err, storage.ErrClosed) && flightproto.ReasonOf(err) == flightproto.NoReason {
		err = flightproto.WithReason(flightproto.TabletMoved,
			sqlstate.New(sqlstate.ConnectionFailure, "a replica has left node %d while the query read it: %w", s.node.ID(), err).
				WithHint("Run the statement again."))
	}
	if f.query.ctx.Err() != nil { // reported already
		if isCancellation(err) {
			return context.Cause(f.query.ctx)
		}
		return err
	}
	level := slog.LevelWarn
	followsProducer := flightproto.ReasonOf(err) == flightproto.Cancelled                 // a producer was cancelled first
	runsAgain := sqlstate.CodeOf(err) == sqlstate.AmbiguousText || shapefit.IsMisfit(err) // after a survey, or with a wider column
	overLimit := f.query.meter.Exceeded() != nil
	if followsProducer || runsAgain || overLimit {
		level = slog.LevelDebug
	}
	s.log.Log(ctx, level, "fragment failed", "query_id", f.query.id, "fragment", f.plan.ID, "tablet", f.plan.Assignment.Tablet, "err", err)
	s.registry.fail(f.query, err)
	return err
}

func isCancellation(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) ||
		sqlstate.CodeOf(err) == sqlstate.QueryCanceled
}
