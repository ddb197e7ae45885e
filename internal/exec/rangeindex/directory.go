package rangeindex

import "skein/internal/exec/mem"

// directory shortens binary searches, in which each step may miss the cache. It divides the words of a group into as
// many equal-width buckets as the group has positions. Uniform words leave about one position to search, and skewed
// ones at worst the whole group.
type directory struct {
	groups []buckets
	starts []int32 // by bucket: its first position; then the end
}

// buckets maps the words of one group to buckets, in order.
type buckets struct {
	low, high   uint64 // words outside of these belong to the outermost buckets
	scale       float64
	first, last int32
}

func (b *buckets) of(word uint64) int32 {
	return min(b.first+int32(float64(int64((min(max(word, b.low), b.high)-b.low)>>1))*b.scale), b.last)
}

// newDirectory returns the directory of an index with these starts of groups and sorted words.
func newDirectory(starts []int32, sorted []uint64, acct *mem.Account) (d directory, err error) {
	d.groups, err = allocate[buckets](acct, len(starts)-1)
	if err != nil {
		return d, err
	}
	// An empty group at the end reads two entries.
	d.starts, err = mem.Grow[int32](acct, nil, len(sorted)+2)
	if err != nil {
		return d, err
	}
	for g := range d.groups {
		from, to := starts[g], starts[g+1]
		b := buckets{first: from, last: max(from, to-1)}
		if to-from > 3 { // The word at either end often stands for NULL or infinity.
			b.low, b.high = sorted[from+1], sorted[to-2]
			b.scale = float64(to-from) / float64((b.high-b.low)>>1+1)
		}
		for at := from; at < to; at++ {
			for bucket := int(b.of(sorted[at])); len(d.starts) <= bucket; {
				d.starts = append(d.starts, at)
			}
		}
		for len(d.starts) < int(to) {
			d.starts = append(d.starts, to)
		}
		d.groups[g] = b
	}
	d.starts = append(d.starts, int32(len(sorted)), int32(len(sorted)))
	return d, mem.Interrupted(acct)
}
