package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// maxPause is the longest backoff, in batches, for a column whose values were too large.
const maxPause = 64

// BatchSums updates the counts and exact sums of an operator together, where a batch has few
// groups. It adds four columns at a time in 64 bits, and then adds each group's totals to its states.
type BatchSums struct {
	states []Accumulator
	pauses []struct{ left, length int } // by state, in batches
	rest   []Accumulator

	summed  []int // positions in states
	counted []*countState
	slots   []int32 // by row: its group, or one beyond the groups if it is not selected
	totals  []simd.GroupSums
	counts  []int64
	ones    []int64
	buffers [4][]int64
}

// batchSummed is a sum that BatchSums can update.
type batchSummed interface {
	// input returns the column of the values, and whether another one has their counts.
	input() (col int, counted bool)
	// load returns n integers of v, those in rows or else the first ones. It reports whether they stand for the values.
	load(buffer *[]int64, v *columnar.Vector, rows []int32, n int) ([]int64, bool)
	addTotals(first int32, totals []simd.GroupSums, column int, counts []int64) bool
}

// NewBatchSums returns a BatchSums for all accumulators of an operator.
func NewBatchSums(states []Accumulator) *BatchSums {
	return &BatchSums{states: states, pauses: make([]struct{ left, length int }, len(states))}
}

// Update is Accumulator.Update for some of the states. It returns the others.
func (s *BatchSums) Update(b *columnar.Batch, ids []int32) []Accumulator {
	n, perGroup := b.Rows(), threshold.SummedRowsPerGroup.Int()
	if n < 2*perGroup || !s.choose(b) || ids == nil && len(s.summed) < 2 {
		return s.states
	}
	if ids == nil {
		ids = groupZero(n)
	}
	first, last := simd.MinMax(ids)
	groups := int(last-first) + 1
	if groups*perGroup > n || groups > columnar.BatchRows {
		return s.states
	}
	// Adding the unselected rows to a spare group costs less than gathering the selected ones.
	rows := b.Sel
	if rows != nil && 2*n >= b.Len {
		ids, rows = s.spread(b, ids, last+1), nil
	}
	for len(s.ones) < len(ids) {
		s.ones = append(s.ones, 1)
	}
	s.totals, s.counts = kernel.Sized(s.totals, groups+1), kernel.Sized(s.counts, groups)
	// The first column is a synthetic one that counts the rows.
	for at := -1; at < len(s.summed); at += 4 {
		cols, fits := [4][]int64{s.ones, s.ones, s.ones, s.ones}, [4]bool{}
		from, to := max(0, -at), min(4, len(s.summed)-at)
		for k := from; k < to; k++ {
			col, _ := s.sum(at + k).input()
			cols[k], fits[k] = s.sum(at+k).load(&s.buffers[k], b.Cols[col], rows, len(ids))
		}
		exact := simd.SumGroups(s.totals, first, ids, &cols)
		if at < 0 {
			for g := range s.counts {
				s.counts[g] = s.totals[g].Total(0)
			}
		}
		for k := from; k < to; k++ {
			pause := &s.pauses[s.summed[at+k]]
			if fits[k] && exact[k] && s.sum(at+k).addTotals(first, s.totals, k, s.counts) {
				pause.length = 0
				continue
			}
			pause.left, pause.length = pause.length, min(2*pause.length+1, maxPause)
			s.rest = append(s.rest, s.states[s.summed[at+k]])
		}
	}
	for _, state := range s.counted {
		for g, count := range s.counts {
			state.counts[int(first)+g] += count
		}
	}
	return s.rest
}

// choose divides the states into summed, counted and rest. It reports whether any is summed.
func (s *BatchSums) choose(b *columnar.Batch) bool {
	s.summed, s.counted, s.rest = s.summed[:0], s.counted[:0], s.rest[:0]
	for i, state := range s.states {
		switch state := unwrap(state).(type) {
		case *countState:
			if !state.merge && (state.col < 0 || !vec.MayHaveNulls(b.Cols[state.col])) {
				s.counted = append(s.counted, state)
				continue
			}
		case batchSummed:
			col, counted := state.input()
			if v := b.Cols[col]; s.pauses[i].left > 0 {
				s.pauses[i].left--
			} else if !counted && !v.Const && v.Type.ID() != arrow.STRUCT && !vec.MayHaveNulls(v) {
				s.summed = append(s.summed, i)
				continue
			}
		}
		s.rest = append(s.rest, state)
	}
	return len(s.summed) > 0
}

func (s *BatchSums) sum(i int) batchSummed { return unwrap(s.states[s.summed[i]]).(batchSummed) }

// spread returns a group for each row of b. Those that are not selected get spare.
func (s *BatchSums) spread(b *columnar.Batch, ids []int32, spare int32) []int32 {
	s.slots = vec.Resize(s.slots, b.Len)
	slots := s.slots
	slots[0] = spare
	for filled := 1; filled < len(slots); filled *= 2 {
		copy(slots[filled:], slots[:filled])
	}
	for i, row := range b.Sel[:len(ids)] {
		slots[row] = ids[i]
	}
	return slots
}

func (s *exactSumState) input() (col int, counted bool) { return s.col, s.count >= 0 }

func (s *exactSumState) load(buffer *[]int64, v *columnar.Vector, rows []int32, n int) ([]int64, bool) {
	width := columnar.Width(v.Type)
	if width == 8 && rows == nil {
		return columnar.Values[int64](v), true
	}
	*buffer = vec.Resize(*buffer, n)
	out := *buffer
	switch {
	case width == 2:
		widen(out, columnar.Values[int16](v), rows)
	case width == 4:
		widen(out, columnar.Values[int32](v), rows)
	case width == 8:
		widen(out, columnar.Values[int64](v), rows)
	case rows == nil:
		return out, simd.NarrowWords(out, columnar.Values[[2]uint64](v))
	default:
		values, wrong := columnar.Values[[2]int64](v), int64(0)
		for i, row := range rows[:len(out)] {
			x := &values[row]
			out[i], wrong = x[0], wrong|(x[1]^x[0]>>63)
		}
		return out, wrong == 0
	}
	return out, true
}

func widen[T uint8 | int16 | int32 | int64](out []int64, values []T, rows []int32) {
	if rows == nil {
		for i, x := range values[:len(out)] {
			out[i] = int64(x)
		}
		return
	}
	for i, row := range rows[:len(out)] {
		out[i] = int64(values[row])
	}
}

// addTotals adds one column of totals to the groups from first on. It changes nothing and
// reports false if a sum is near the end of 128 bits.
func (s *exactSumState) addTotals(first int32, totals []simd.GroupSums, column int, counts []int64) bool {
	sums := s.sums[first:][:len(counts)]
	for g := range sums {
		if hi := sums[g].hi; hi>>62 != hi>>63 {
			return false
		}
	}
	for g, count := range counts {
		sums[g].add(totals[g].Total(column))
		sums[g].n += count - 1
	}
	return true
}
