package topic

import (
	"cmp"
	"slices"
	"time"

	"skein/cmd/skein/internal/records"
)

// SortByTime interleaves the partitions of a batch by the timestamps of their records, and sets InTimeOrder. It does nothing
// if that would change the order within a partition. Records with equal timestamps keep their order.
func (b *Batch) SortByTime() {
	latest, order := map[int32]time.Time{}, make([]int, len(b.Records))
	for i := range b.Records {
		r := &b.Records[i]
		if r.Time.Before(latest[r.Partition]) {
			return
		}
		latest[r.Partition], order[i] = r.Time, i
	}
	b.InTimeOrder = true
	if len(latest) < 2 {
		return
	}
	slices.SortFunc(order, func(x, y int) int { return cmp.Or(b.Records[x].Time.Compare(b.Records[y].Time), x-y) })
	sorted, epochs := make([]records.Record, len(order)), make([]int32, len(order))
	for i, at := range order {
		sorted[i], epochs[i] = b.Records[at], b.epochs[at]
	}
	b.Records, b.epochs = sorted, epochs
}
