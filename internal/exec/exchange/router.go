package exchange

import (
	"math"
	"math/bits"

	"skein/columnar"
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
	place  modulus // of hashes: their partition
	parts  []int32 // by row of the batch: its partition
	ends   []int32 // by partition: where its rows end in sel
	sel    []int32 // rows of the batch, by partition; there may be more elements
	runs   []keyRun
	chosen []keyRun        // those of one partition
	view   columnar.Vector // of a run

	divider divider // nil: a hash of the keys decides

	frequent *frequentKeys // nil: there are none

	spread bool  // see Partitioning.SpreadNulls
	next   int32 // partition for the next row that may go anywhere
}

func newHashRouter(s *sender, boxes []outbox, by Partitioning, frequent *frequentKeys, part int) *hashRouter {
	r := &hashRouter{
		sender: s, boxes: boxes, first: part % by.Partitions, hasher: hashing.PartitionHasher{Keys: by.Keys}, grain: by.Grain,
		place: newModulus(by.Partitions), ends: make([]int32, by.Partitions), divider: newDivider(by), spread: by.SpreadNulls,
	}
	if r.next = int32(r.first); frequent != nil {
		r.frequent = &frequentKeys{spread: frequent.spread, copied: frequent.copied}
	}
	return r
}

// modulus is a divisor whose remainders take no division. A hash modulo the number
// of partitions is a row's partition, which all nodes of a query must agree on.
type modulus struct{ by, inverse uint64 }

func newModulus(by int) modulus {
	return modulus{by: uint64(by), inverse: math.MaxUint64 / uint64(by)}
}

// of is x modulo the divisor: the quotient that the inverse gives is right or one
// too small.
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

// addHashed is add where nothing but the hash of its keys says where a row goes.
func (r *hashRouter) addHashed(b *columnar.Batch) error {
	if r.grain > 0 && r.findRuns(b) {
		if r.long(b) {
			return r.addRuns(b)
		}
		return r.addDivided(b, r.divideRuns(b))
	}
	r.placeRows(r.hasher.HashGrains(b, r.grain))
	return r.addDivided(b, r.sortRows(b))
}

// spreadNulls changes parts for rows with a NULL among their keys: each goes to the
// partition after that of the one before.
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
			r.parts[i] = r.anywhere()
		}
	}
}

// anywhere is the partition after that of the last row that might go anywhere.
func (r *hashRouter) anywhere() int32 {
	p := r.next
	if r.next++; int(r.next) == len(r.ends) {
		r.next = 0
	}
	return p
}

// addDivided gathers the rows that are sorted into sel by partition; those of each
// end at ends.
func (r *hashRouter) addDivided(b *columnar.Batch, ends []int32) error {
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
	// Counters in memory make every row wait for the one before.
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

// countRows is pickRows in two rounds, however many partitions there are.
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

// toStarts turns how many there are of each into where those of each begin.
func toStarts(counts []int32) {
	start := int32(0)
	for p, n := range counts {
		counts[p], start = start, start+n
	}
}
