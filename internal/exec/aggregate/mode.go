package aggregate

import (
	"bytes"
	"cmp"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

func init() {
	register(Func{
		Name:       "mode",
		Params:     []Param{orderedParam},
		OrderedSet: true,
		Sorted:     true,
		Result:     firstArg,
		Holistic:   &Holistic{Supports: resultIs(firstArg), Emit: emitModes},
		Slide:      &Sliding{New: slideMode},
	})
}

// runScanner finds runs of equal values. Its fields are scratch space.
type runScanner struct {
	values    columnar.Vector
	key, last []byte
	words     []uint64
}

// scan calls f with each position in rows, and with the position where its run starts.
func (s *runScanner) scan(groups *Groups, rows []int32, f func(at, start int)) error {
	exact, last := vec.ExactPrefixes(groups.Args[0].Type()), uint64(0)
	for at, start := 0, 0; at < len(rows); {
		if err := mem.Interrupted(groups.Account); err != nil {
			return err
		}
		groups.Args[0].Gather(rowstore.BatchRows(groups.Args, rows[at:]), &s.values)
		if exact {
			s.words = vec.Resize(s.words, s.values.Len)
			vec.Prefixes(s.words, &s.values, nil, false, 0)
			for _, word := range s.words {
				if word != last {
					start, last = at, word
				}
				f(at, start)
				at++
			}
			continue
		}
		for i := range s.values.Len {
			s.key, s.last = catalog.AppendKey(s.last[:0], []*columnar.Vector{&s.values}, i), s.key
			if !bytes.Equal(s.key, s.last) {
				start = at
			}
			f(at, start)
			at++
		}
	}
	return nil
}

// emitModes writes the most frequent value of each group. The first one wins a tie.
func emitModes(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	var runs runScanner
	for g := range groups.len() {
		rows, best, longest := groups.rows(g), 0, 0
		if len(rows) == 0 {
			appendNull(out)
			continue
		}
		if err := runs.scan(&groups, rows, func(at, start int) {
			if at-start > longest {
				best, longest = start, at-start
			}
		}); err != nil {
			return err
		}
		appendStored(out, groups.Args[0], rows[best])
	}
	return nil
}

// modeSlider finds the most frequent value of a frame with a tournament tree.
type modeSlider struct {
	all    Groups
	starts []int32 // by rank: the first rank of the same value
	// tree holds a count in the high half and the complement of a rank in the low half.
	// Node i is the maximum of nodes 2i and 2i+1. The leaves begin at len(starts).
	tree []uint64
	// present finds the value in a row of the frame, because equal values may differ in their form.
	present RankSet
}

func slideMode(all Groups) (Slider, error) {
	s, n := &modeSlider{all: all}, len(all.Order)
	if err := cmp.Or(mem.Extend(all.Account, &s.starts, n), mem.Extend(all.Account, &s.tree, 2*n+2), s.present.Init(n, all.Account)); err != nil {
		return nil, err
	}
	return s, new(runScanner).scan(&all, all.Order, func(at, start int) { s.starts[at] = int32(start) })
}

func (s *modeSlider) Free() {
	s.starts, s.tree = mem.Free(s.all.Account, s.starts), mem.Free(s.all.Account, s.tree)
	s.present.Free()
}

func (s *modeSlider) Add(rank int, count int32) bool {
	s.present.Toggle(rank)
	start := s.starts[rank]
	i := len(s.starts) + int(start)
	s.tree[i] = uint64(int32(s.tree[i]>>32)+count)<<32 | uint64(^uint32(start))
	for i /= 2; i > 0; i /= 2 {
		best := max(s.tree[2*i], s.tree[2*i+1])
		if best == s.tree[i] {
			return false
		}
		s.tree[i] = best
	}
	return true
}

func (s *modeSlider) AppendResult(out *columnar.Vector) error {
	if best := s.tree[1]; best>>32 > 0 {
		appendStored(out, s.all.Args[0], s.all.Order[s.present.Next(int(^uint32(best)))])
	} else {
		appendNull(out)
	}
	return nil
}
