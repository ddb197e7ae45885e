package sink

import (
	"context"
	"fmt"
	"strings"
)

// PartitionTime says how far a partition has come.
type PartitionTime struct {
	// Millis is the committed current_as_of as a Unix time, or 0 if that is unknown.
	Millis int64
	// AwaitsMove says that the partition waits for the first half of a key change.
	AwaitsMove bool
}

// PartitionTimes has the partitions of a topic that are not retired.
type PartitionTimes map[int32]PartitionTime

// PartitionTimes includes the partitions of other consumers.
func (s *Session) PartitionTimes(ctx context.Context) (PartitionTimes, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT partition, %s, held_move <> '' FROM %s WHERE %s AND isfinite(coalesce(current_as_of, now()))",
		unixMillis("current_as_of"), quoted(s.offsets), s.ofTopic()))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", quoted(s.offsets), err)
	}
	times := PartitionTimes{}
	for _, r := range rows {
		var partition int32
		var t PartitionTime
		if _, err := fmt.Sscan(strings.Join(r, " "), &partition, &t.Millis, &t.AwaitsMove); err != nil {
			return nil, err
		}
		times[partition] = t
	}
	return times, nil
}

// AnyBefore reports whether any partition but one may still have records from before a time.
func (times PartitionTimes) AnyBefore(millis int64, except int32) bool {
	for partition, t := range times {
		if partition != except && t.Millis < millis {
			return true
		}
	}
	return false
}

// IsAhead reports whether a partition has come further than another one.
func (times PartitionTimes) IsAhead(partition int32) bool {
	return times.AnyBefore(times[partition].Millis, partition)
}

// Last returns the partition that has come least far.
func (times PartitionTimes) Last() (last PartitionTime) {
	first := true
	for _, t := range times {
		if first || t.Millis < last.Millis || t.Millis == last.Millis && t.AwaitsMove {
			last, first = t, false
		}
	}
	return last
}
