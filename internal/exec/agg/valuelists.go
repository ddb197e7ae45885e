package agg

import (
	"bytes"
	"math"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
)

// Bounds of a slab, in words.
const (
	minSlab     = 1 << 9
	doubledSlab = 1 << 13 // Slabs double up to this size, from which they can overflow to files.
	maxSlab     = 1 << 24
)

// nextSlab returns the size of the slab that follows slabs of so many words.
func nextSlab(room int) int { return min(max(room/4, min(room, doubledSlab), minSlab), maxSlab) }

// valueLists holds a list of words for each group, in no order. A list is a chain of chunks
// that grow to some pages. Chunks are cut from slabs, and never move.
type valueLists struct {
	acct  *mem.Account
	slabs [][]int64
	tails []listTail // by group
	words int        // in all lists
	room  int        // in all slabs
}

// listTail is the last chunk of a list. The word before each chunk links to the previous chunk.
type listTail struct {
	at, end    uint32 // its unused words in the slab
	slab, size uint16 // size is 0 for an empty list
	earlier    uint32 // words in the other chunks
}

func (l *valueLists) reserve(groups int) error { return mem.Extend(l.acct, &l.tails, groups) }

func (l *valueLists) free() {
	for _, slab := range l.slabs {
		mem.Free(l.acct, slab)
	}
	mem.Free(l.acct, l.tails)
	*l = valueLists{acct: l.acct}
}

func (l *valueLists) len(group int) int {
	t := &l.tails[group]
	return int(t.earlier + uint32(t.size) - (t.end - t.at))
}

// add appends words[i] to the list of group ids[i].
func (l *valueLists) add(ids []int32, words []int64) error {
	if len(ids) > 1 && bytes.Equal(columnar.Bytes(ids[1:]), columnar.Bytes(ids[:len(ids)-1])) {
		return l.addAll(int(ids[0]), words)
	}
	if err := l.count(len(words)); err != nil {
		return err
	}
	simd.PrefetchWhole(l.tails, ids)
	for done := 0; ; {
		if done += appendWords(l.tails, l.slabs, ids[done:], words[done:]); done == len(words) {
			return nil
		}
		if err := l.extend(&l.tails[ids[done]]); err != nil {
			return err
		}
	}
}

// appendWords stops at the first word whose chunk is full, and returns its position.
func appendWords(tails []listTail, slabs [][]int64, ids []int32, words []int64) int {
	for i, id := range ids[:len(words)] {
		t := &tails[id]
		at := t.at
		if at == t.end {
			return i
		}
		slabs[t.slab][at], t.at = words[i], at+1
	}
	return len(words)
}

// addAll appends words to the list of one group.
func (l *valueLists) addAll(group int, words []int64) error {
	err := l.count(len(words))
	for t := &l.tails[group]; err == nil && len(words) > 0; {
		if t.at == t.end {
			err = l.extend(t)
			continue
		}
		n := copy(l.slabs[t.slab][t.at:t.end], words)
		t.at, words = t.at+uint32(n), words[n:]
	}
	return err
}

func (l *valueLists) count(words int) error {
	l.words += words
	return hashing.CheckKeyCount(l.words)
}

// extend gives a full list another chunk.
func (l *valueLists) extend(t *listTail) error {
	size, last := min(max(2*int(t.size)+1, 3), threshold.ListChunkWords.Int()), len(l.slabs)-1
	if last < 0 || len(l.slabs[last])+1+size > cap(l.slabs[last]) {
		slab, err := uncleared[int64](l.acct, nextSlab(l.room))
		if err != nil {
			return err
		}
		l.slabs, l.room, last = append(l.slabs, slab), l.room+cap(slab), last+1
	}
	at := len(l.slabs[last]) + 1
	l.slabs[last] = l.slabs[last][:at+size]
	l.slabs[last][at-1] = int64(t.slab)<<48 | int64(t.size)<<32 | int64(t.end)
	*t = listTail{at: uint32(at), end: uint32(at + size), slab: uint16(last), size: uint16(size), earlier: t.earlier + uint32(t.size)}
	return nil
}

// each calls f with the words of a group, some at a time. It fails if the query is canceled.
func (l *valueLists) each(group int, f func(words []int64)) error {
	t := l.tails[group]
	for chunks := 1; t.size > 0; chunks++ {
		slab, start := l.slabs[t.slab], t.end-uint32(t.size)
		f(slab[start:t.at])
		link := slab[start-1]
		t = listTail{at: uint32(link), end: uint32(link), slab: uint16(link >> 48), size: uint16(link >> 32)}
		if chunks%1024 == 0 {
			if err := mem.Interrupted(l.acct); err != nil {
				return err
			}
		}
	}
	return nil
}

// bounds returns the least word of a group that has any, and the distance to its greatest.
func (l *valueLists) bounds(group int) (least int64, span uint64, err error) {
	least, most := int64(math.MaxInt64), int64(math.MinInt64)
	err = l.each(group, func(words []int64) {
		low, high := simd.MinMax(words)
		least, most = min(least, low), max(most, high)
	})
	return least, uint64(most) - uint64(least), err
}

// gather copies the words of a group to a scratch buffer.
func (l *valueLists) gather(group int, buffer *[]int64) error {
	if err := resize(l.acct, buffer, l.len(group)); err != nil {
		return err
	}
	out := *buffer
	return l.each(group, func(words []int64) { out = out[copy(out, words):] })
}

// resize gives a scratch buffer the length n, and unspecified contents.
func resize[T any](acct *mem.Account, s *[]T, n int) (err error) {
	if n > cap(*s) {
		mem.Free(acct, *s)
		*s, err = uncleared[T](acct, n+n/4)
		if err != nil {
			return err
		}
	}
	*s = (*s)[:n]
	return nil
}

// uncleared returns an empty slice with room for n elements. mem.Grow clears only the first memory of a slice.
func uncleared[T any](acct *mem.Account, n int) ([]T, error) {
	s, err := mem.Grow[T](acct, nil, 1)
	if err == nil {
		s, err = mem.Grow(acct, s, n)
	}
	if err != nil {
		return mem.Free(acct, s), err
	}
	return s, nil
}
