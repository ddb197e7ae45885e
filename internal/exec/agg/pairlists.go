package agg

import (
	"cmp"
	"math/bits"
	"math/rand/v2"

	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
)

// pairLists holds a list of two-word values for each group. Both halves get the same calls, and so have the same order.
type pairLists struct{ low, high valueLists }

func newPairLists(acct *mem.Account) *pairLists {
	return &pairLists{valueLists{acct: acct}, valueLists{acct: acct}}
}

func (l *pairLists) reserve(groups int) error {
	return cmp.Or(l.low.reserve(groups), l.high.reserve(groups))
}

func (l *pairLists) free() {
	l.low.free()
	l.high.free()
}

// add appends a pair to the list of each group in ids.
func (l *pairLists) add(ids []int32, low, high []int64) error {
	return cmp.Or(l.low.add(ids, low), l.high.add(ids, high))
}

// addAll appends pairs to the list of one group.
func (l *pairLists) addAll(group int, low, high []int64) error {
	return cmp.Or(l.low.addAll(group, low), l.high.addAll(group, high))
}

// pairDeduplicator finds the distinct pairs of a list.
type pairDeduplicator struct {
	acct      *mem.Account
	low, high []int64
	table     []int32 // by slot: 1 + the position of a distinct pair; 0 is empty
}

func (d *pairDeduplicator) free() {
	mem.Free(d.acct, d.low)
	mem.Free(d.acct, d.high)
	mem.Free(d.acct, d.table)
	*d = pairDeduplicator{acct: d.acct}
}

// distinct returns the distinct pairs of a group. They are valid until the next call.
func (d *pairDeduplicator) distinct(lists *pairLists, group int) (low, high []int64, err error) {
	slots := 2 << bits.Len(uint(lists.low.len(group)))
	err = cmp.Or(mem.Interrupted(d.acct), lists.low.gather(group, &d.low), lists.high.gather(group, &d.high), resize(d.acct, &d.table, slots))
	if err != nil {
		return nil, nil, err
	}
	clear(d.table)
	kept, seed := 0, rand.Uint64()
	err = mem.InChunks(d.acct, d.low, func(from int, piece []int64) { kept = d.keepNew(kept, from, from+len(piece), seed) })
	return d.low[:kept], d.high[:kept], err
}

// keepNew moves the pairs in [from, to) that are not among the first kept behind those, and returns their new number.
func (d *pairDeduplicator) keepNew(kept, from, to int, seed uint64) int {
	lows, highs, table, mask := d.low, d.high, d.table, uint64(len(d.table)-1)
	for i := from; i < to; i++ {
		low, high := lows[i], highs[i]
		for at := hashing.Mix64(uint64(low), hashing.Mix64(uint64(high), seed)); ; at++ {
			other := table[at&mask] - 1
			if other < 0 {
				lows[kept], highs[kept], table[at&mask] = low, high, int32(kept+1)
				kept++
				break
			}
			if lows[other] == low && highs[other] == high {
				break
			}
		}
	}
	return kept
}
