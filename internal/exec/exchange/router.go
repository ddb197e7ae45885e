package exchange

import (
	"math"
	"math/bits"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/vec"
)

// hashRouter divides the batches of one part among the outboxes of the partitions.
type hashRouter struct {
	*sender
	boxes  []outbox // by partition
	first  int      // partition that it fills first, so that parts do not queue for the same outbox
	hasher hashing.PartitionHasher
	grain  uint    // see Partitioning
	place  modulus // maps a hash to its partition
	parts  []int32 // by row of the batch: its partition
	ends   []int32 // by partition: where its rows end in sel
	sel    []int32 // rows of the batch, by partition; there may be more elements
	runs   []keyRun
	chosen []keyRun        // those of one partition
	view   columnar.Vector // of a run

	divider divider // nil: a hash of the keys decides

	frequent *frequentKeys // nil: there are none

	spread bool  // see Partitioning.SpreadNulls
	next   int32 // the next partition in round-robin order
}

func newHashRouter(s *sender, boxes []outbox, by Partitioning, frequent *frequentKeys, part int) *hashRouter {
	r := &hashRouter{
		sender: s, boxes: boxes, first: part % by.Partitions, hasher: hashing.PartitionHasher{Keys: by.Keys}, grain: by.Grain,
		place: newModulus(by.Partitions), ends: make([]int32, by.Partitions), divider: newDivider(by), spread: by.SpreadNulls,
	}
	r.next = int32(r.first)
	if frequent != nil {
		r.frequent = &frequentKeys{spread: frequent.spread, copied: frequent.copied}
	}
	return r
}

// modulus computes remainders without a division instruction. A row's partition is its hash modulo the number of
// partitions, and all nodes of a query must agree on it.
type modulus struct{ by, inverse uint64 }

func newModulus(by int) modulus {
	return modulus{by: uint64(by), inverse: math.MaxUint64 / uint64(by)}
}

// of returns x modulo the divisor. The quotient from the inverse is exact or one too small.
func (m modulus) of(x uint64) uint64 {
	q, _ := bits.Mul64(x, m.inverse)
	r := x - q*m.by
	if r >= m.by {
		r -= m.by
	}
	return r
}

func (r *hashRouter) add(b *columnar.Batch) error {
	switch {
	case r.divider != nil:
		r.parts = r.divider.divide(b, r.parts[:0])
		if first, last := simd.MinMax(r.parts); first == last && !r.spread { // as for most batches in key order
			return r.putRows(&r.boxes[first], r.recode(b), b.Sel)
		}
	case r.frequent != nil:
		if err := r.placeFrequent(b); err != nil {
			return err
		}
	case r.spread:
		r.placeRows(r.hasher.HashGrains(b, r.grain))
	default:
		return r.addHashed(b)
	}
	if r.spread {
		r.spreadNulls(b)
	}
	return r.addDivided(b, r.sortRows(b))
}

// addHashed is add for rows that are routed by the hash of their keys alone.
func (r *hashRouter) addHashed(b *columnar.Batch) error {
	if r.grain > 0 && r.findRuns(b) {
		if r.long(b) {
			return r.addRuns(r.recode(b))
		}
		return r.addDivided(b, r.divideRuns(b))
	}
	r.placeRows(r.hasher.HashGrains(b, r.grain))
	return r.addDivided(b, r.sortRows(b))
}

// spreadNulls reassigns the rows with a NULL key to partitions round-robin.
func (r *hashRouter) spreadNulls(b *columnar.Batch) {
	for _, k := range r.hasher.Keys {
		v := b.Cols[k]
		if v.Valid == nil {
			continue
		}
		for i := range r.parts {
			if !v.IsNull(vec.RowAt(b.Sel, i)) {
				continue
			}
			r.parts[i] = r.nextRoundRobin()
		}
	}
}

// nextRoundRobin returns the partition for the next row that may go to any partition.
func (r *hashRouter) nextRoundRobin() int32 {
	p := r.next
	r.next++
	if int(r.next) == len(r.ends) {
		r.next = 0
	}
	return p
}

// addDivided copies the rows in r.sel, which are sorted by partition, to their outboxes. ends has the end of each
// partition's rows.
func (r *hashRouter) addDivided(b *columnar.Batch, ends []int32) error {
	b = r.recode(b)
	for i := range ends {
		p, from := (r.first+i)%len(ends), int32(0)
		if p > 0 {
			from = ends[p-1]
		}
		if from == ends[p] {
			continue
		}
		if err := r.putRows(&r.boxes[p], b, r.sel[from:ends[p]]); err != nil {
			return err
		}
	}
	return nil
}

// placeRows finds the partition of each row by its hash.
func (r *hashRouter) placeRows(hashes []uint64) {
	r.parts = vec.Resize(r.parts, len(hashes))
	parts, place := r.parts[:len(hashes)], r.place
	for i, h := range hashes {
		parts[i] = int32(place.of(h))
	}
}

// sortRows sorts the rows of a batch into sel by partition and returns where those of
// each end.
func (r *hashRouter) sortRows(b *columnar.Batch) []int32 {
	r.sel = vec.Resize(r.sel, len(r.parts)+1)
	// Counters in memory would create a data dependency between consecutive rows.
	if len(r.ends) <= threshold.FewPartitions.Int() {
		r.pickRows()
	} else {
		r.countRows()
	}
	if b.Sel != nil {
		for i, row := range r.sel[:len(r.parts)] {
			r.sel[i] = b.Sel[row]
		}
	}
	return r.ends
}

// pickRows fills sel and ends with the rows of one partition after the other. The
// last element of sel is spare.
func (r *hashRouter) pickRows() {
	parts, sel, at := r.parts, r.sel, 0
	for p := range r.ends {
		for i, part := range parts {
			sel[at] = int32(i)
			if part == int32(p) {
				at++
			}
		}
		r.ends[p] = int32(at)
	}
}

// countRows is pickRows as a counting sort, which takes two passes for any number of partitions.
func (r *hashRouter) countRows() {
	ends, sel := r.ends, r.sel
	clear(ends)
	for _, p := range r.parts {
		ends[p]++
	}
	toStarts(ends)
	for i, p := range r.parts {
		sel[ends[p]] = int32(i)
		ends[p]++
	}
}

// toStarts replaces counts by their exclusive prefix sums.
func toStarts(counts []int32) {
	start := int32(0)
	for p, n := range counts {
		counts[p], start = start, start+n
	}
}
