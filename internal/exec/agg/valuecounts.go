package agg

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
)

// valueCounts is the state of a function that needs only how often each value of a group occurs. It collects a value
// once and counts its repetitions, so that few rows are sorted. If too few values repeat, it collects all further rows.
type valueCounts struct {
	*collectState
	pairs   *groupPairs
	stored  []int32 // by pair: 1 + its collected row
	counted int     // rows so far
	stopped bool
	present aggregate.NonNull
	newIDs  []int32
}

func newValueCounts(rows *collectState, schema *arrow.Schema) (aggregate.Accumulator, error) {
	pairs, err := newGroupPairs([]int{rows.call.Arg}, schema, rows.acct)
	return &valueCounts{collectState: rows, pairs: pairs}, err
}

func (s *valueCounts) Free() {
	s.collectState.Free()
	s.forgetPairs()
	s.counts, s.counted, s.stopped = mem.Free(s.acct, s.counts), 0, false
}

func (s *valueCounts) forgetPairs() {
	s.pairs.numbers.Reset()
	s.stored = mem.Free(s.acct, s.stored)
}

func (s *valueCounts) Update(b *columnar.Batch, ids []int32) error {
	if s.stopped {
		return s.collectState.Update(b, ids)
	}
	rows, ids := s.present.Select(b.Cols[s.call.Arg], b, ids)
	if len(rows) == 0 {
		return nil
	}
	b = &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: rows}
	pairs, err := s.pairs.assign(b, ids)
	known, n := int32(len(s.counts)), s.pairs.numbers.Len()
	if err := cmp.Or(err, mem.Extend(s.acct, &s.stored, n), mem.Extend(s.acct, &s.counts, n)); err != nil {
		return err
	}
	s.newIDs = s.newIDs[:0]
	for i, pair := range pairs {
		if s.stored[pair] == 0 {
			known++
			s.stored[pair], s.newIDs = known, append(s.newIDs, ids[i])
		}
		s.counts[s.stored[pair]-1]++
	}
	b.Sel = s.pairs.numbers.NewRows()
	if len(b.Sel) > 0 {
		err = s.collectState.Update(b, s.newIDs)
	}
	s.counted += len(rows)
	if n > threshold.CountedValues.Int() && 2*n > s.counted {
		s.stopped = true
		s.forgetPairs()
	}
	return err
}
