package agg

import (
	"cmp"
	"math"

	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// textSelector is an aggregate.Selector for strings. It gives each row an offset-value code, which says where its
// string departs from a pivot, and with which bytes. It selects by these codes, and recurses among the rows that
// tie. A common prefix of any length therefore costs one pass.
type textSelector struct {
	acct       *mem.Account
	text       func(row int32) []byte
	skip       int // bytes in which all strings agree
	descending bool
	err        error // makes all results invalid

	all, tied textLevel
	rows      []int32 // of tied
}

// textLevel holds one code per row, for the bytes from skip on.
type textLevel struct {
	rows   []int32
	pivot  int32
	skip   int
	codes  []int64
	ranker ranker
}

func newTextSelector(text func(row int32) []byte, descending bool, acct *mem.Account) *textSelector {
	s, lists := &textSelector{acct: acct, text: text, descending: descending}, &valueLists{acct: acct}
	s.all.ranker.lists, s.tied.ranker.lists = lists, lists
	return s
}

func (s *textSelector) free() {
	for _, l := range []*textLevel{&s.all, &s.tied} {
		l.codes = mem.Free(s.acct, l.codes)
		l.ranker.free()
	}
	s.rows = mem.Free(s.acct, s.rows)
}

func (s *textSelector) Load(rows []int32, _ int) error {
	if len(rows) == 0 {
		return nil
	}
	return cmp.Or(resize(s.acct, &s.rows, len(rows)), s.fill(&s.all, rows, s.skip))
}

// fill computes the codes of rows that agree in skip bytes.
func (s *textSelector) fill(l *textLevel, rows []int32, skip int) error {
	if err := cmp.Or(resize(s.acct, &l.codes, len(rows)), resize(s.acct, &l.ranker.words, len(rows))); err != nil {
		return err
	}
	l.rows, l.skip, l.ranker.depth = rows, skip, 0
	l.pivot = rows[hashing.Mix64(uint64(len(rows)), hashing.PartitionSeed)%uint64(len(rows))]
	pivot := s.text(l.pivot)[skip:]
	var texts [32][]byte
	for from := 0; from < len(rows); from += len(texts) {
		piece := rows[from:min(from+len(texts), len(rows))]
		for i, row := range piece { // in a loop of its own, cache misses overlap
			texts[i] = s.text(row)[skip:]
		}
		for i := range piece {
			l.codes[from+i] = offsetValueCode(texts[i], pivot)
		}
		if err := mem.Interrupted(s.acct); err != nil {
			return err
		}
	}
	copy(l.ranker.words, l.codes)
	return nil
}

// offsetValueCode is 0 for the pivot, and never lower for a greater string. Its high half is the nearer to 0 the
// more bytes the string shares with the pivot. Its low half has the bytes that follow those.
func offsetValueCode(text, pivot []byte) int64 {
	shared := vec.CommonPrefix(text, pivot)
	if shared == len(text) && shared == len(pivot) {
		return 0
	}
	next := vec.WordAt(text, shared)
	less := kernel.BoolToInt(shared == len(text)) | kernel.BoolToInt(next < vec.WordAt(pivot, shared))
	return int64((1-2*less)*(math.MaxInt32-shared))<<32 | int64(next>>32)
}

// sharedBytes returns the offset in a code other than 0.
func sharedBytes(code int64) int { return math.MaxInt32 - int(max(code>>32, -(code>>32))) }

func (s *textSelector) Nth(rank int) int32 {
	if s.descending {
		rank = len(s.all.rows) - 1 - rank
	}
	for l := &s.all; s.err == nil; l = &s.tied {
		var wanted int64
		wanted, s.err = l.ranker.nth(rank)
		if s.err != nil || wanted == 0 {
			return l.pivot
		}
		n := 0
		for i, code := range l.codes {
			s.rows[n] = l.rows[i]
			n, rank = n+kernel.BoolToInt(code == wanted), rank-kernel.BoolToInt(code < wanted)
		}
		if n == 1 {
			return s.rows[0]
		}
		s.err = s.fill(&s.tied, s.rows[:n], l.skip+sharedBytes(wanted))
	}
	return s.all.rows[0]
}
