package topic

import (
	"context"
	"fmt"
	"slices"

	"skein/cmd/skein/internal/records"
)

// rangeLimits end a batch of ReadRange. It takes what one fetch has brought, because the range may end there.
var rangeLimits = Limits{Bytes: 4 << 20, Records: 16 << 10}

// ReadRange passes to visit those records of a partition, with offsets in [from, to), that Kafka still has.
// The state must be newer than to.
func ReadRange(ctx context.Context, c Config, s *State, partition int32, from, to int64, visit func([]records.Record) error) error {
	bounds, known := s.Bounds[partition]
	if !known {
		return fmt.Errorf("partition %d of topic %s has no leader", partition, s.Name)
	}
	from, to = max(from, bounds.Start), min(to, bounds.Stable)
	if from >= to {
		return nil
	}
	reader, err := NewReader(c, s, Positions{partition: {from, NoEpoch}})
	if err != nil {
		return err
	}
	defer reader.Close()
	for from < to {
		waiting, cancel := context.WithTimeout(ctx, 3*requestTimeout)
		batch, err := reader.Read(waiting, rangeLimits)
		cancel()
		if err != nil {
			return err
		}
		last, moved := batch.Through(len(batch.Records))[partition]
		if !moved {
			return fmt.Errorf("partition %d of topic %s has not delivered offset %d: %w", partition, s.Name, from, waiting.Err())
		}
		if err := visit(slices.DeleteFunc(batch.Records, func(r records.Record) bool { return r.Offset >= to })); err != nil {
			return err
		}
		from = last.Next.Offset
	}
	return nil
}
