package exec

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/agg"
	"skein/internal/exec/execerr"
	"skein/internal/exec/join"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/spill"
	"skein/internal/exec/splitter"
	"skein/internal/exec/vec"
	"skein/internal/exec/window"
	"skein/planner"
	"skein/sqlstate"
)

// Build makes the operator tree of a fragment from its postfix program. The caller must close the result, even after
// Next has failed. If Build fails, nothing is left open. The caller implements trailing ExchangeSinks: the result is
// the stream that they send.
//
// Next returns a panic anywhere in the tree as an internal error. The context of the first Next governs all goroutines
// of the tree.
func Build(ctx context.Context, ops []planner.Operator, env *operator.Env) (operator.Operator, error) {
	return buildOver(ctx, ops, env, nil)
}

// buildOver is Build for a program that may read stored rows: the step of a recursive query.
func buildOver(ctx context.Context, ops []planner.Operator, env *operator.Env, stored []*spill.Log) (operator.Operator, error) {
	b := &builder{stored: stored, env: env.Shared(), parallelism: max(1, env.Parallelism), profile: env.Profile}
	b.whole, b.scans = b.env, mem.NewScanLease(env.Budget)
	if b.profile != nil {
		operator.BeginProfile(b.profile, env, len(ops))
	}
	var root operator.Operator
	err := execerr.Guard("preparing a query", func() (err error) {
		root, err = b.run(ctx, ops)
		return err
	})
	if err != nil {
		for _, s := range b.stack {
			_ = operator.CloseAll(s.parts) // the first error is the one to report
		}
		b.scans.Release()
		return nil, err
	}
	return operator.NewRoot(root, env.Keys, b.scans), nil
}

// stream is an entry of the builder's stack: the parallel parts of one operator's output.
type stream struct {
	parts []operator.Operator
	// group is set while the parts are exchange sources and nothing else, so
	// that a MergeSort may merge them; input is their Input.
	group bool
	input int
	// sources are the parts of a group without their profiling wrappers.
	sources []operator.Operator
	// keys sends a group's dynamic filters to its producers. It is nil if they expect none.
	keys *operator.Announcement
	// received is an exchange of the input whose sources are still the parts, below
	// filters and projections at most. It is nil if the parts must stay as they are.
	received *planner.Exchange
	// order divides the parts into branches. It is nil if the order of the rows does not matter.
	order []branch
	// pipeline is nil unless a partial aggregate of the stream may use the query cache.
	pipeline *pipeline
}

type builder struct {
	env         *operator.Env
	parallelism int
	stack       []*stream
	profile     *operator.Profile // nil: nothing is measured
	whole       *operator.Env     // the fragment's; while profiling, env is the current operator's view of it
	planned     []planner.Operator
	ops         []planner.Operator // planned, as scans have restated it
	at          int                // the operator being made
	scans       mem.ScanLease
	stored      []*spill.Log // what StoredSources read
	late        *lateTopK    // set from a narrowed scan to its top-k
	// scanOnly says that the operators so far only read, filter and project a tablet.
	scanOnly bool
}

func (b *builder) run(ctx context.Context, ops []planner.Operator) (operator.Operator, error) {
	b.planned, b.ops = ops, ops
	sinks := false
	for i := range ops {
		op := b.ops[i] // A scan may have replaced it.
		_, isSink := op.(*planner.ExchangeSink)
		if sinks && !isSink {
			return nil, execerr.Malformed("operator %d (%T) follows an exchange sink", i, op)
		}
		sinks = isSink
		if err := b.metered(ctx, i, op); err != nil {
			return nil, err
		}
		b.after(i, op)
		b.followPipeline(i, op)
	}
	if len(b.stack) != 1 {
		return nil, execerr.Malformed("the program leaves %d streams instead of one", len(b.stack))
	}
	if b.top().order != nil { // Compaction would mix the morsels of a part.
		b.unite(sinks)
	}
	if sinks {
		if err := b.each(func(in operator.Operator) (operator.Operator, error) { return operator.NewCompact(in, b.env.Budget) }); err != nil {
			return nil, err
		}
	}
	if b.profile != nil && sinks {
		b.meterParts(slices.IndexFunc(ops, isSink))
	}
	return operator.MeteredUnion(b.profile, b.stack[0].parts), nil
}

// after bounds the batches of operator i, and updates scanOnly.
func (b *builder) after(i int, op planner.Operator) {
	switch op.(type) {
	case *planner.TabletScan, *planner.FileScan:
		b.scanOnly = i == 0
		b.split()
	case *planner.ProjectOp, *planner.UnnestOp:
		b.split()
	case *planner.HashJoin:
		b.scanOnly = false
		b.split()
	case *planner.FilterOp:
	default:
		b.scanOnly = false
	}
}

func (b *builder) split() {
	parts := b.top().parts
	for i, part := range parts {
		parts[i] = operator.NewSplit(part)
	}
}

// sortEnv returns the environment for a sort of the top stream. A semaphore limits concurrent sorts of tablets, so that
// a query does not decode all its tablets at once. Other sorts are exempt, because their input may depend on a sort
// that waits for the semaphore.
func (b *builder) sortEnv() *operator.Env {
	if !b.scanOnly {
		return b.env
	}
	return operator.WithLoadSlots(b.env, mem.LoadSlots(b.whole.Budget, b.parallelism))
}

func isSink(op planner.Operator) bool {
	_, ok := op.(*planner.ExchangeSink)
	return ok
}

// metered builds an operator and, when profiling, wraps its parts in meters. For a sink, it meters the stream that is
// sent.
func (b *builder) metered(ctx context.Context, i int, op planner.Operator) error {
	b.at = i
	if b.profile == nil || isSink(op) {
		return b.step(ctx, op)
	}
	b.env = operator.MeteredEnv(b.profile, b.whole, i)
	defer func() { b.env = b.whole }()
	if err := b.step(ctx, op); err != nil {
		return err
	}
	if _, ok := op.(*planner.ExchangeSource); ok { // the group's earlier sources already have meters
		parts := b.top().parts
		parts[len(parts)-1] = operator.Meter(b.profile, i, parts[len(parts)-1])
		return nil
	}
	b.meterParts(i)
	return nil
}

func (b *builder) meterParts(i int) {
	for k, part := range b.top().parts {
		b.top().parts[k] = operator.Meter(b.profile, i, part)
	}
}

func (b *builder) step(ctx context.Context, op planner.Operator) error {
	switch op := op.(type) {
	case *planner.TabletScan:
		scan := b.readPaths(op)
		b.narrowTopK(&scan)
		return b.scan(ctx, scan)
	case *planner.FileScan:
		return b.fileScan(op)
	case *planner.ValuesSource:
		values, err := operator.NewValues(op, b.env.Budget)
		if err != nil {
			return err
		}
		b.push(&stream{parts: []operator.Operator{values}})
		return nil
	case *planner.ExchangeSource:
		return b.exchange(ctx, op)
	case *planner.ExchangeSink:
		return nil
	case *planner.HashJoin:
		return b.join(op)
	case *planner.RangeNumber:
		return b.rangeNumber(op)
	case *planner.RangeWindow:
		return b.rangeWindow(op)
	case *planner.UnionAll:
		return b.unionAll(op)
	case *planner.StoredSource:
		return b.storedSource(op)
	case *planner.RecursiveOp:
		return b.recursive(op)
	}
	if len(b.stack) == 0 {
		return execerr.Malformed("%T has no input", op)
	}
	b.shuffleFor(op)
	return b.unary(op)
}

// unary replaces the top of the stack.
func (b *builder) unary(op planner.Operator) error {
	budget := b.env.Budget
	switch op := op.(type) {
	case *planner.FilterOp:
		b.rowByRow(op.Predicate)
		return b.filter(op.Predicate)
	case *planner.ProjectOp:
		b.rowByRow(op.Exprs...)
		return b.each(func(in operator.Operator) (operator.Operator, error) { return operator.NewProject(in, op, budget) })
	case *planner.PartialAggregate:
		return b.partial(op)
	case *planner.FinalAggregate:
		if op.DenseCount > 0 {
			if err := agg.CombineInArray(b.top().parts, op, budget); err != nil {
				return err
			}
		}
		return b.aggregate(op.GroupBy, op.Calls, func(in operator.Operator) (operator.Operator, error) { return agg.NewFinal(in, op, b.env, 0) })
	case *planner.CompleteAggregate:
		if err := b.stopAtLimit(op); err != nil {
			return err
		}
		op, err := b.reuseComplete(op)
		if err != nil {
			return err
		}
		return b.aggregate(op.GroupBy, op.Calls, func(in operator.Operator) (operator.Operator, error) { return agg.NewComplete(in, op, b.env, 0) })
	case *planner.UnnestOp:
		return b.each(func(in operator.Operator) (operator.Operator, error) { return operator.NewUnnest(in, op) })
	case *planner.WindowOp:
		return b.window(op)
	case *planner.KeySample:
		return b.single(func(in operator.Operator) (operator.Operator, error) { return splitter.NewSample(in, op, budget) })
	case *planner.RangeSummary:
		return b.single(func(in operator.Operator) (operator.Operator, error) { return window.NewRangeSummary(in, op, b.env) })
	case *planner.MergeSort:
		return b.mergeSort(op)
	case *planner.TopK:
		if err := b.topK(op); err != nil {
			return err
		}
		return b.widenTopK()
	case *planner.TabletWrite:
		if b.env.Write == nil {
			return execerr.Malformed("tablet %d cannot be written without a transaction", op.Tablet)
		}
		return b.single(func(in operator.Operator) (operator.Operator, error) { return b.env.Write(in, op), nil })
	case *planner.FileWrite:
		if b.env.WriteFiles == nil {
			return execerr.Malformed("files cannot be written here")
		}
		return b.single(func(in operator.Operator) (operator.Operator, error) { return b.env.WriteFiles(in, op, b.sortEnv()) })
	case *planner.LimitOp:
		return b.single(func(in operator.Operator) (operator.Operator, error) {
			return operator.NewLimit(in, op.Limit, op.Offset), nil
		})
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "operator %T cannot be executed", op)
}

// rowByRow makes the top stream one part of single rows, if the expressions affect other sessions.
func (b *builder) rowByRow(exprs ...planner.Expr) {
	if s := b.top(); planner.AffectsOthers(exprs...) {
		*s = stream{parts: []operator.Operator{operator.NewSingleRows(b.unite(false))}}
	}
}

func (b *builder) filter(predicate planner.Expr) error {
	return b.each(func(in operator.Operator) (operator.Operator, error) {
		return operator.NewFilter(in, predicate, b.env.Budget)
	})
}

func (b *builder) push(s *stream) { b.stack = append(b.stack, s) }

func (b *builder) top() *stream { return b.stack[len(b.stack)-1] }

// each puts an operator on top of every part.
func (b *builder) each(wrap func(operator.Operator) (operator.Operator, error)) error {
	s := b.top()
	s.group = false
	for i, part := range s.parts {
		op, err := wrap(part)
		if err != nil {
			return err
		}
		s.parts[i] = op
	}
	return nil
}

// single puts an operator on top of the union of the parts.
func (b *builder) single(wrap func(operator.Operator) (operator.Operator, error)) error {
	b.unite(false)
	return b.each(wrap)
}

// sorted sorts the rows of all parts. Without a limit, ties within a part keep their order. With a limit, further
// columns break ties, so that the result does not depend on thread timing.
func (b *builder) sorted(keys []planner.SortKey, limit int64) error {
	if limit >= 0 {
		return b.limited(sorting.WithTieBreakers(keys, b.top().parts[0].Schema()), len(keys), limit)
	}
	s := b.top()
	sorted, err := sorting.NewParallelSort(s.parts, keys, b.sortEnv())
	if err == nil {
		*s = stream{parts: []operator.Operator{sorted}}
	}
	return err
}

// limited adds a top-k. keys[:few] are expected to decide most comparisons.
func (b *builder) limited(keys []planner.SortKey, few int, limit int64) error {
	bound := new(sorting.Bound)
	if err := b.each(func(in operator.Operator) (operator.Operator, error) {
		return sorting.NewTopK(in, keys, few, limit, bound, b.env)
	}); err != nil {
		return err
	}
	return b.merge(keys, limit)
}

func (b *builder) topK(op *planner.TopK) error {
	if len(op.Keys) == 0 {
		return execerr.Malformed("a top-k has no key")
	}
	s := b.top()
	keys := sorting.TopKOrder(op, s.parts[0].Schema())
	if !op.Refill {
		return b.limited(keys, len(op.Keys), max(0, op.K))
	}
	if !s.group || op.First <= 0 {
		return execerr.Malformed("a refilled top-k does not follow exchanges")
	}
	if len(s.parts) == 1 && op.First >= op.K {
		s.group = false // already sorted and within the limit
		return nil
	}
	refilled, err := sorting.NewRefill(s.parts, s.sources, keys, op, b.env)
	if err != nil {
		return err
	}
	*s = stream{parts: []operator.Operator{refilled}}
	return nil
}

func (b *builder) merge(keys []planner.SortKey, limit int64) error {
	s := b.top()
	merged, err := sorting.NewMerge(s.parts, keys, limit, b.env.Budget)
	if err != nil {
		return err
	}
	*s = stream{parts: []operator.Operator{merged}}
	return nil
}

func (b *builder) mergeSort(op *planner.MergeSort) error {
	if len(op.Keys) == 0 {
		return execerr.Malformed("a sort has no key")
	}
	if op.Sorted {
		if !b.top().group {
			return execerr.Malformed("a merge does not follow exchanges")
		}
		return b.merge(op.Keys, op.Limit)
	}
	return b.sorted(op.Keys, op.Limit)
}

func (b *builder) scan(ctx context.Context, scan tabletScan) error {
	op := scan.Read
	if b.env.Tables == nil {
		return execerr.Malformed("tablet %d of %s cannot be scanned here", op.Tablet, op.Table.QualifiedName())
	}
	parts, err := b.openScan(ctx, scan.Scan)
	if err != nil {
		return err
	}
	if len(parts) == 0 {
		return execerr.Malformed("the scan of tablet %d has no parts", op.Tablet)
	}
	b.push(&stream{parts: slices.Clone(parts)})
	if op.InOrder {
		b.top().keepScanOrder()
	}
	if err := b.checkScan(op, parts[0].Schema()); err != nil {
		return err
	}
	b.beginPipeline(scan)
	return b.finishScan(scan)
}

// finishScan puts the filter and the planned columns of a scan on its parts, which are the top stream.
func (b *builder) finishScan(scan tabletScan) error {
	if err := b.filterTablet(scan); err != nil || scan.restore == nil {
		return err
	}
	return b.unary(scan.restore)
}

func (b *builder) filterTablet(scan tabletScan) error {
	op, parts := scan.Read, b.top().parts
	if source, ok := parts[0].(interface{ Exact() bool }); ok && source.Exact() && b.profile == nil {
		return nil // the row was found by its key, so the filter would only cost time
	}
	if source, ok := parts[0].(operator.FilterOnlyScan); ok && op.Filter != nil && scan.Paths == nil && b.dropsStoredColumns(op) {
		if err := source.OnlyFilters(op); err != nil {
			return err
		}
	}
	if readsPlannedColumns := scan.Paths == nil && scan.restore == nil; readsPlannedColumns {
		b.skipUnreadText(op, parts[0])
	}
	return b.filterScan(op.Filter)
}

// dropsStoredColumns reports whether the operator after a scan keeps only hidden columns, as
// that of a DELETE does.
func (b *builder) dropsStoredColumns(scan *planner.TabletScan) bool {
	if b.at+1 == len(b.ops) {
		return false
	}
	next, ok := b.ops[b.at+1].(*planner.ProjectOp)
	return ok && !slices.ContainsFunc(next.Exprs, func(e planner.Expr) bool {
		c, ok := e.(*planner.Column)
		return !ok || c.Index < 0 || c.Index >= len(scan.Projection) || scan.Projection[c.Index] >= 0
	})
}

// filterScan applies a scan's own filter, which may be nil.
func (b *builder) filterScan(filter planner.Expr) error {
	if filter == nil {
		return nil
	}
	if b.profile != nil {
		for k, part := range b.top().parts {
			b.top().parts[k] = operator.MeterScan(b.profile, b.at, part)
		}
	}
	return b.filter(filter)
}

func (b *builder) checkScan(op *planner.TabletScan, got *arrow.Schema) error {
	if got.NumFields() != len(op.Projection) {
		return execerr.Malformed("the scan of %s has %d columns instead of %d", op.Table.QualifiedName(), got.NumFields(), len(op.Projection))
	}
	for i, c := range op.Projection {
		if !planner.ValidProjection(op.Table, c) {
			return execerr.Malformed("%s has no column %d", op.Table.QualifiedName(), c)
		}
		want := catalog.PhysicalType(planner.ProjectedColumn(op.Table, c).Type)
		if !arrow.TypeEqual(want, got.Field(i).Type) {
			return execerr.Malformed("the scan of %s.%s has type %s instead of %s", op.Table.QualifiedName(),
				planner.ProjectedColumn(op.Table, c).Name, got.Field(i).Type, want)
		}
	}
	return nil
}

func (b *builder) join(op *planner.HashJoin) error {
	if len(b.stack) < 2 {
		return execerr.Malformed("a join has %d inputs", len(b.stack))
	}
	n := len(b.stack)
	left, right := b.stack[n-2], b.stack[n-1]
	probe := left
	if op.Build == planner.BuildLeft {
		probe = right
	}
	b.localShuffle(probe)
	if probe.stallsIn(op) {
		b.uniteBranches(probe)
	}
	order, newJoin := probe.orderAfter(op), join.New
	if order != nil {
		newJoin = join.NewStreaming
	}
	parts, err := newJoin(op, left.parts, right.parts, b.columnsRead(op.Schema), b.env)
	if err != nil {
		return err
	}
	b.stack = append(b.stack[:n-2], &stream{parts: parts, order: order, pipeline: probe.pipeline.through(b.at, parts[0])})
	return nil
}

// unionAll makes the parts of all inputs parts of one stream.
func (b *builder) unionAll(op *planner.UnionAll) error {
	n := len(b.stack) - op.Inputs
	if op.Inputs < 1 || n < 0 {
		return execerr.Malformed("a union of %d inputs has %d", op.Inputs, len(b.stack))
	}
	all := &stream{}
	want := vec.PhysicalSchema(op.Schema)
	for _, s := range b.stack[n:] {
		for _, part := range s.parts {
			if err := checkTypes(part.Schema(), want); err != nil {
				return err
			}
		}
		if op.InOrder {
			all.order = append(all.order, s.branches()...)
		} else {
			b.uniteBranches(s)
		}
		all.parts = append(all.parts, s.parts...)
	}
	if scan, ok := b.neighbour(-2).(*planner.TabletScan); ok && scan.Keys != nil && op.Inputs == 2 && b.top().group && !op.InOrder {
		// The exchange brings the few rows of the scan's key ranges that other workers store.
		last := len(all.parts) - 2
		all.parts = append(all.parts[:last], operator.NewConcat(all.parts[last], all.parts[last+1]))
	}
	b.stack = append(b.stack[:n], all)
	return nil
}

func checkTypes(got, want *arrow.Schema) error {
	if got.NumFields() != want.NumFields() {
		return execerr.Malformed("an exchange has %d columns instead of %d", got.NumFields(), want.NumFields())
	}
	for i := range want.NumFields() {
		if !arrow.TypeEqual(got.Field(i).Type, want.Field(i).Type) {
			return execerr.Malformed("exchange column %s has type %s instead of %s", want.Field(i).Name, got.Field(i).Type, want.Field(i).Type)
		}
	}
	return nil
}

// Each part of a scan holds one decoded segment. These are its assumed rows and the
// assumed size of a variable-length value.
const (
	segmentRows  = 128 << 10
	assumedWidth = 24
)

// scanPartBytes estimates the memory that one part of a scan holds.
func scanPartBytes(scan *planner.TabletScan) int64 {
	each := int64(1)
	for _, c := range scan.Projection {
		if !planner.ValidProjection(scan.Table, c) {
			continue // checkScan reports it
		}
		width := columnar.Width(catalog.PhysicalType(planner.ProjectedColumn(scan.Table, c).Type))
		if width == 0 {
			width = assumedWidth
		}
		each += int64(width) * segmentRows
	}
	return each
}
