package parquetread

import (
	"context"
	"sync/atomic"
	"testing"

	"skein/internal/exec/vectest"
	"skein/internal/files/source"
)

// stalled counts the bytes of its prefetches, which end only with their context.
type stalled struct {
	source.File
	limit          int64
	bytes, running atomic.Int64
}

func (s *stalled) PrefetchBytes() int64 { return s.limit }

func (s *stalled) Prefetch(ctx context.Context, _, length int64) error {
	s.bytes.Add(length)
	s.running.Add(1)
	defer s.running.Add(-1)
	<-ctx.Done()
	return ctx.Err()
}

func TestPrefetchIsBoundedAndEndsWithTheStream(t *testing.T) {
	const groups, groupRows, chunk = 12, 10_000, 80_000
	file := numbers(t, 4, groups*groupRows, groupRows)
	for _, c := range []struct{ limit, atStart, atEnd int64 }{{0, 0, 0}, {2, 2, 12}, {9, 8, 24}, {100, 24, 24}} { // in chunks
		for toEnd, want := range map[bool]int64{false: c.atStart, true: c.atEnd} {
			src := &stalled{File: file, limit: c.limit * chunk}
			batches := vectest.Must(vectest.Must(Open(t.Context(), src)).Read(t.Context(), upTo(groups), []int{2, 0}, 1))
			for more := true; more; {
				more = vectest.Must(batches.Next()) != nil && toEnd
			}
			if batches.Close(); src.bytes.Load()/chunk != want || src.running.Load() != 0 {
				t.Errorf("limit %d: prefetched %d bytes, want %d chunks; %d requests remain", c.limit, src.bytes.Load(), want, src.running.Load())
			}
		}
	}
}
