package sharedrun

import (
	"sync/atomic"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
)

// largestResult bounds the bytes that one group holds, and mostHeld those of all groups.
const largestResult, mostHeld = 16 << 20, 64 << 20

// result is the rows that a group holds.
type result struct {
	batches  []*columnar.Batch
	bytes    int64
	complete bool
}

// add keeps a copy of a batch, and counts it in held. It reports whether the result is still within the bounds.
func (r *result) add(b *columnar.Batch, held *atomic.Int64) bool {
	copied := b.Clone()
	bytes := batchutil.VectorBytes(copied.Cols)
	r.batches, r.bytes = append(r.batches, copied), r.bytes+bytes
	return held.Add(bytes) <= mostHeld && r.bytes <= largestResult
}

func (r *result) drop(held *atomic.Int64) {
	held.Add(-r.bytes)
	r.batches, r.bytes = nil, 0
}

// send gives a client batches of its own, which it may change.
func (r *result) send(q *Query) error {
	for _, b := range r.batches {
		if err := q.Send(b.Clone()); err != nil {
			return err
		}
	}
	return nil
}
