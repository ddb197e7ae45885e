package exec

import (
	"context"

	"skein/internal/exec/execerr"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/planner"
)

// exchange adds a source to the group of its input.
func (b *builder) exchange(ctx context.Context, op *planner.ExchangeSource) error {
	if b.env.Exchanges == nil {
		return execerr.Malformed("exchange %d cannot be read here", op.Exchange)
	}
	source, err := b.env.Exchanges.OpenExchange(ctx, op)
	if err != nil {
		return err
	}
	if len(b.stack) == 0 || !b.top().group || b.top().input != op.Input {
		b.push(&stream{group: true, input: op.Input})
		if reader, ok := b.env.Exchanges.(operator.ExchangeDescriber); ok {
			b.top().received = reader.DescribeExchange(op)
		}
	}
	s := b.top()
	if awaiting, ok := source.(operator.KeyAwaiter); ok {
		if s.keys == nil {
			consumers := 1
			if s.received != nil {
				consumers = max(1, s.received.Partitions)
			}
			s.keys = operator.NewAnnouncement(b.env, consumers)
		}
		source = s.keys.Source(awaiting)
	}
	s.parts, s.sources = append(s.parts, source), append(s.sources, source)
	return checkTypes(source.Schema(), vec.PhysicalSchema(op.Schema))
}

// dealFor gives the top stream the parts that suit a unary operator.
func (b *builder) dealFor(op planner.Operator) {
	s := b.top()
	var perPart, sharded bool // the operator has a state in each part, or shards that all parts fill
	switch op := op.(type) {
	case *planner.FilterOp, *planner.ProjectOp:
		if len(s.parts) < b.parallelism {
			b.deal(s)
		}
		return
	case *planner.PartialAggregate, *planner.UnnestOp:
		perPart = true
	case *planner.MergeSort:
		perPart = !op.Sorted
	case *planner.TopK:
		perPart = !op.Refill
	case *planner.FinalAggregate:
		sharded = len(op.GroupBy) > 0
	case *planner.CompleteAggregate:
		sharded = len(op.GroupBy) > 0
	case *planner.WindowOp:
		sharded = len(op.PartitionBy) > 0
	}
	if perPart || sharded && len(s.parts) < b.parallelism {
		b.deal(s)
	}
	s.received = nil
}

// deal is the local shuffle. It replaces the sources of a stream by one part per core.
// A single source may be sorted, unless it is a repartition. Rows for a table
// keep their order too.
func (b *builder) deal(s *stream) {
	x := s.received
	s.received = nil
	if x == nil || x.ToWriter || len(s.parts) == b.parallelism || len(s.parts) == 1 && x.Kind != planner.HashRepartitionExchange {
		return
	}
	*s = stream{parts: operator.NewShuffle(s.parts, b.parallelism, b.env)}
}
