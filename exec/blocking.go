package exec

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/agg"
	"skein/internal/exec/execerr"
	"skein/internal/exec/join"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/window"
	"skein/planner"
)

// neighbour returns the operator at an offset from the current one in the program, or nil.
func (b *builder) neighbour(distance int) planner.Operator {
	if at := b.at + distance; at >= 0 && at < len(b.ops) {
		return b.ops[at]
	}
	return nil
}

// columnsRead marks the columns of the current operator's output that the next one reads.
// It returns nil if all may be read.
func (b *builder) columnsRead(schema *arrow.Schema) []bool {
	read := make([]bool, schema.NumFields())
	switch next := b.neighbour(1).(type) {
	case *planner.ProjectOp:
		for _, e := range next.Exprs {
			join.ReadColumns(e, read)
		}
	case *planner.PartialAggregate:
		columns := slices.Clone(next.GroupBy)
		for _, call := range next.Calls {
			columns = append(append(columns, call.Arg), call.Args...)
			for _, key := range call.OrderBy {
				columns = append(columns, key.Column)
			}
		}
		for c := range read {
			read[c] = slices.Contains(columns, c)
		}
	default:
		return nil
	}
	return read
}

// partial puts a partial aggregate on every part.
func (b *builder) partial(op *planner.PartialAggregate) error {
	b.uniteBranches(b.top())
	_, sent := b.neighbour(1).(*planner.ExchangeSink)
	var scan operator.Scan
	if below, ok := b.neighbour(-1).(*planner.TabletScan); ok && below.Filter == nil {
		scan, _ = operator.ScanBelow(b.top().parts[0], 0)
	}
	err := b.addPartial(op, sent)
	if err == nil && op.DenseCount > 0 {
		err = agg.ShareArrays(b.top().parts, op, b.env.Budget)
	}
	if err != nil {
		return err
	}
	var summary operator.Operator
	if scan != nil {
		summary = agg.Summarize(scan, op)
	}
	b.prepareReuse(op).Attach(b.top().parts)
	if summary != nil {
		b.top().parts = append(b.top().parts, summary)
	}
	return nil
}

// addPartial puts a plain partial aggregate on every part. sent says that its states go to another fragment.
func (b *builder) addPartial(op *planner.PartialAggregate, sent bool) error {
	return b.each(func(in operator.Operator) (operator.Operator, error) {
		partial, err := agg.NewPartial(in, op, b.env.Budget)
		if err == nil {
			agg.AllowBypass(partial, sent)
		}
		return partial, err
	})
}

// aggregate puts a final or complete aggregate on all parts.
func (b *builder) aggregate(groupBy []int, calls []planner.AggCall, wrap func(operator.Operator) (operator.Operator, error)) error {
	b.uniteBranches(b.top())
	outputs := make([]int, len(groupBy))
	for i := range outputs {
		outputs[i] = i
	}
	// Even one core gains from partitions if most groups need not be built.
	sieved := b.parallelism == 1 && len(groupBy) > 0 && b.ranksByCount(len(groupBy), calls)
	if !sieved && !b.canShard(groupBy) {
		return b.single(wrap)
	}
	return b.shard(groupBy, outputs, b.env, wrap)
}

// ranksByCount reports whether a top-k takes the groups with the largest counts from the current operator, which is an
// aggregate with so many keys. Filters and projections may lie between them.
func (b *builder) ranksByCount(keys int, calls []planner.AggCall) bool {
	var projections []*planner.ProjectOp
	for distance := 1; ; distance++ {
		switch op := b.neighbour(distance).(type) {
		case *planner.FilterOp:
		case *planner.ProjectOp:
			projections = append(projections, op)
		case *planner.TopK:
			if len(op.Keys) == 0 || !op.Keys[0].Descending {
				return false
			}
			call := sourceColumn(projections, op.Keys[0].Column) - keys
			return call >= 0 && call < len(calls) && calls[call].Func == planner.Count
		default:
			return false
		}
	}
}

// sourceColumn returns the input column of consecutive projections that an output column repeats, or -1.
func sourceColumn(projections []*planner.ProjectOp, column int) int {
	for _, op := range slices.Backward(projections) {
		if column < 0 || column >= len(op.Exprs) {
			return -1
		}
		source, repeats := op.Exprs[column].(*planner.Column)
		if !repeats {
			return -1
		}
		column = source.Index
	}
	return column
}

func (b *builder) window(op *planner.WindowOp) error {
	if b.top().order != nil {
		b.unite(true)
	}
	if filter, ok := b.neighbour(1).(*planner.FilterOp); ok && !op.Sorted {
		if rank, n := planner.RankLimit(op, filter.Predicate); n > 0 {
			if err := b.each(func(in operator.Operator) (operator.Operator, error) {
				return window.NewTopN(in, op, rank, n, b.env.Budget)
			}); err != nil {
				return err
			}
		}
	}
	over := func(in operator.Operator) (operator.Operator, error) { return window.NewSorted(in, op, b.env) }
	s, keys := b.top(), window.Order(op)
	if err := execerr.CheckOrdinals("PARTITION BY", op.PartitionBy, s.parts[0].Schema()); err != nil {
		return err
	}
	switch {
	case len(keys) == 0 || op.Sorted:
		return b.single(over)
	case b.canShard(op.PartitionBy):
		parts, err := sorting.NewGrouped(s.parts, b.parallelism, keys, operator.Sharding{Keys: op.PartitionBy, Grain: b.grain(op.PartitionBy)}, b.sortEnv())
		if err != nil {
			return err
		}
		*s = stream{parts: parts}
	default:
		if err := b.sorted(keys, -1); err != nil {
			return err
		}
	}
	return b.each(over)
}

func (b *builder) canShard(keys []int) bool {
	return len(keys) > 0 && len(b.top().parts) > 1 && b.parallelism > 1
}

// grain returns the grain of the exchange directly below the current operator, if it repartitions by the same key.
func (b *builder) grain(keys []int) uint {
	source, received := b.neighbour(-1).(*planner.ExchangeSource)
	reader, described := b.env.Exchanges.(operator.ExchangeDescriber)
	if !received || !described || len(keys) != 1 || !arrow.IsInteger(b.top().parts[0].Schema().Field(keys[0]).Type.ID()) {
		return 0
	}
	if x := reader.DescribeExchange(source); x != nil && slices.Equal(x.Keys, keys) {
		return x.Grain
	}
	return 0
}

// shard divides the rows of all parts by keys among copies of an operator.Sink.
func (b *builder) shard(keys, outputs []int, env *operator.Env, wrap func(operator.Operator) (operator.Operator, error)) error {
	s := b.top()
	if err := execerr.CheckOrdinals("key", keys, s.parts[0].Schema()); err != nil {
		return err
	}
	_, final := b.neighbour(0).(*planner.FinalAggregate) // A final aggregate does little work per key, so long runs do not cause skew.
	parts, err := operator.NewShards(s.parts, b.parallelism, operator.Sharding{Keys: keys, Grain: b.grain(keys), FindGrain: final, Outputs: outputs, New: func(in operator.Operator) (operator.Sink, error) {
		op, err := wrap(in)
		if err != nil {
			return nil, err
		}
		return op.(operator.Sink), nil
	}}, env)
	if err == nil {
		*s = stream{parts: parts}
	}
	return err
}
