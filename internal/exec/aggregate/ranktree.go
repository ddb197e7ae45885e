package aggregate

import (
	"cmp"
	"math/bits"

	"skein/internal/exec/mem"
)

// rankTree finds the k-th row of a frame. It has a bitmap of the frame's ranks, and a Fenwick tree
// over the counts of the bitmap's words.
type rankTree struct {
	all    Groups
	words  []uint64
	counts []int32 // as many as a power of 2
	n      int     // rows in the frame
}

func (t *rankTree) init(all Groups) error {
	t.all = all
	last := len(all.Order) / 64
	return cmp.Or(mem.Extend(all.Account, &t.words, last+1), mem.Extend(all.Account, &t.counts, 1<<bits.Len(uint(last))))
}

func (t *rankTree) Free() {
	t.words, t.counts = mem.Free(t.all.Account, t.words), mem.Free(t.all.Account, t.counts)
}

func (t *rankTree) Add(rank int, count int32) bool {
	t.n += int(count)
	t.words[rank>>6] ^= 1 << (rank & 63)
	for i := rank>>6 + 1; i < len(t.counts); i += i & -i {
		t.counts[i] += count
	}
	return true
}

// nth returns the row that k rows of the frame precede.
func (t *rankTree) nth(k int) int32 {
	at := 0
	for step := len(t.counts) / 2; step > 0; step >>= 1 {
		count := int(t.counts[at+step])
		skip := ^(k - count) >> 63 // all ones if count <= k; a branch would be unpredictable
		at, k = at+step&skip, k-count&skip
	}
	word, bit := t.words[at], 0
	for step := 32; k > 0; step >>= 1 {
		count := bits.OnesCount64(word >> (bit & 63) & (1<<(step&63) - 1))
		skip := ^(k - count) >> 63
		bit, k = bit+step&skip, k-count&skip
	}
	return t.all.Order[at<<6+bit+bits.TrailingZeros64(word>>(bit&63))]
}
