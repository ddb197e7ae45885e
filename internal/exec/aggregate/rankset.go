package aggregate

import (
	"math/bits"

	"skein/internal/exec/mem"
)

// RankSet is a set of the numbers below a limit. It is a tree of bitmaps, in which a bit says whether
// a word of the level below has any.
type RankSet struct {
	acct   *mem.Account
	limit  int
	words  []uint64
	levels [][]uint64 // parts of words, from the leaves up
}

// Init makes an empty set.
func (s *RankSet) Init(limit int, acct *mem.Account) error {
	const maxLevels = 6
	s.acct, s.limit = acct, limit
	if err := mem.Extend(acct, &s.words, limit/63+2*maxLevels); err != nil {
		return err
	}
	for rest, n := s.words, max(limit, 2); n > 1; {
		n = n/64 + 1 // so that a search may begin at the limit
		s.levels, rest = append(s.levels, rest[:n]), rest[n:]
	}
	return nil
}

func (s *RankSet) Free() { s.words, s.levels = mem.Free(s.acct, s.words), nil }

// Toggle adds a number that is missing, or removes one that is present.
func (s *RankSet) Toggle(i int) {
	for _, level := range s.levels {
		bit := uint64(1) << (i & 63)
		i >>= 6
		level[i] ^= bit
		if level[i]&^bit != 0 {
			return
		}
	}
}

// Next returns the least member from i on, or the limit. i must not exceed the limit.
func (s *RankSet) Next(i int) int {
	for height, level := range s.levels {
		if word := level[i>>6] >> (i & 63); word != 0 {
			for i += bits.TrailingZeros64(word); height > 0; height-- {
				i = i<<6 + bits.TrailingZeros64(s.levels[height-1][i])
			}
			return i
		}
		i = i>>6 + 1
	}
	return s.limit
}
