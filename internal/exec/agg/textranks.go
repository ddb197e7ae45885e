package agg

import (
	"cmp"
	"math"
	"slices"

	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// wordBytes is the number of string bytes in a word. The last byte holds the remaining length, capped at wordBytes+1.
const wordBytes = 7

// textSelector is an aggregate.Selector for strings. It selects by a word of leading bytes, and recurses on the next
// bytes among the rows that tie.
type textSelector struct {
	acct       *mem.Account
	col        *rowstore.Column
	descending bool
	err        error // makes all results invalid

	all, tied textLevel
	rows      []int32 // of tied
}

// textLevel holds one word per row, starting at the first byte in which the rows differ.
type textLevel struct {
	rows   []int32
	skip   int
	words  []int64
	ranker ranker
}

func newTextSelector(col *rowstore.Column, descending bool, acct *mem.Account) *textSelector {
	s, lists := &textSelector{acct: acct, col: col, descending: descending}, &valueLists{acct: acct}
	s.all.ranker.lists, s.tied.ranker.lists = lists, lists
	return s
}

func (s *textSelector) free() {
	for _, l := range []*textLevel{&s.all, &s.tied} {
		l.words = mem.Free(s.acct, l.words)
		l.ranker.free()
	}
	s.rows = mem.Free(s.acct, s.rows)
}

func (s *textSelector) Load(rows []int32, _ int) error {
	return cmp.Or(resize(s.acct, &s.rows, len(rows)), s.fill(&s.all, rows, 0))
}

// fill computes the words of rows that agree in skip bytes.
func (s *textSelector) fill(l *textLevel, rows []int32, skip int) error {
	if err := cmp.Or(resize(s.acct, &l.words, len(rows)), resize(s.acct, &l.ranker.words, len(rows))); err != nil {
		return err
	}
	for l.rows, l.skip = rows, skip; ; l.skip += wordBytes {
		var differences int64
		err := mem.InChunks(s.acct, rows, func(from int, piece []int32) {
			for i, row := range piece {
				text := s.col.BytesAt(int(row))
				word := int64(vec.WordAt(text, l.skip)&^0xff|uint64(min(len(text)-l.skip, wordBytes+1))) ^ math.MinInt64
				l.words[from+i] = word
				differences |= word ^ l.words[0]
			}
		})
		if err != nil || len(rows) < 2 || differences != 0 || isLast(l.words[0]) {
			copy(l.ranker.words, l.words)
			l.ranker.depth = 0
			return err
		}
	}
}

// isLast reports whether a word has the end of its string.
func isLast(word int64) bool { return word&0xff <= wordBytes }

func (s *textSelector) Nth(rank int) int32 {
	if s.descending {
		rank = len(s.all.rows) - 1 - rank
	}
	for l := &s.all; s.err == nil; l = &s.tied {
		var wanted int64
		if wanted, s.err = l.ranker.nth(rank); s.err != nil {
			break
		}
		if isLast(wanted) {
			return l.rows[slices.Index(l.words, wanted)]
		}
		n := 0
		for i, word := range l.words {
			s.rows[n] = l.rows[i]
			n, rank = n+kernel.BoolToInt(word == wanted), rank-kernel.BoolToInt(word < wanted)
		}
		if n == 1 {
			return s.rows[0]
		}
		s.err = s.fill(&s.tied, s.rows[:n], l.skip+wordBytes)
	}
	return s.all.rows[0]
}
