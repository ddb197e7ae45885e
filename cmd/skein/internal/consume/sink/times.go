package sink

import (
	"context"
	"fmt"
	"time"
)

// PartitionTimes has the committed current_as_of of each partition in Unix milliseconds, or 0 if it is unknown.
// It leaves out the partitions that wait for the first half of a key change, which may be behind the caller's record.
type PartitionTimes map[int32]int64

// PartitionTimes describes all partitions of the topic, including those of other consumers.
func (s *Session) PartitionTimes(ctx context.Context) (PartitionTimes, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT partition, %s FROM %s WHERE %s AND held_move = '' AND isfinite(coalesce(current_as_of, now()))",
		unixMillis("current_as_of"), quoted(s.offsets), s.ofTopic()))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", quoted(s.offsets), err)
	}
	times := PartitionTimes{}
	for _, r := range rows {
		var partition int32
		var millis int64
		if _, err := fmt.Sscan(r[0]+" "+r[1], &partition, &millis); err != nil {
			return nil, err
		}
		times[partition] = millis
	}
	return times, nil
}

// AnyBefore reports whether any partition but one may still have records from before a time.
func (times PartitionTimes) AnyBefore(t time.Time, except int32) bool {
	for partition, millis := range times {
		if partition != except && millis < t.UnixMilli() {
			return true
		}
	}
	return false
}

// IsAhead reports whether a partition has come further than another one.
func (times PartitionTimes) IsAhead(partition int32) bool {
	return times.AnyBefore(time.UnixMilli(times[partition]), partition)
}
