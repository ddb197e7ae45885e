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

// shuffleFor adds a local shuffle to the top stream if the unary operator op benefits from it.
func (b *builder) shuffleFor(op planner.Operator) {
	s := b.top()
	var perPart, sharded bool // the operator has a state in each part, or shards that all parts fill
	switch op := op.(type) {
	case *planner.FilterOp, *planner.ProjectOp:
		if len(s.parts) < b.parallelism {
			b.localShuffle(s)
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
		b.localShuffle(s)
	}
	s.received = nil
}

// localShuffle replaces the sources of a stream by one part per core. It skips streams whose order may matter: a single
// source that is not a repartition, and the input of a write.
func (b *builder) localShuffle(s *stream) {
	x := s.received
	s.received = nil
	if x == nil || x.ToWriter || len(s.parts) == b.parallelism || len(s.parts) == 1 && x.Kind != planner.HashRepartitionExchange {
		return
	}
	*s = stream{parts: operator.NewShuffle(s.parts, b.parallelism, b.env)}
}
