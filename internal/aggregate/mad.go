package aggregate

import (
	"math"
	"slices"
	"sort"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

func init() {
	result := always(catalog.Double)
	register(Func{
		Name: "mad", Params: []Param{doubleParam}, Sorted: true, Result: result,
		Holistic: &Holistic{Supports: resultIs(result), Emit: emitDeviations}, Slide: &Sliding{New: slideDeviation},
	})
}

// emitDeviations writes the median of each group's distances from its median.
func emitDeviations(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	var buffer []float64
	defer func() { mem.Free(groups.Account, buffer) }()
	var part columnar.Vector
	for g := range groups.len() {
		rows := groups.rows(g)
		if len(rows) == 0 {
			appendNull(out)
			continue
		}
		if err := mem.Extend(groups.Account, &buffer, max(len(rows), len(buffer))); err != nil {
			return err
		}
		values := buffer[:len(rows)]
		for at := 0; at < len(rows); {
			if err := mem.Interrupted(groups.Account); err != nil {
				return err
			}
			groups.Args[0].Gather(rowstore.BatchRows(groups.Args, rows[at:]), &part)
			floats := columnar.Values[float64](&part)
			for i := range part.Len {
				if part.Const {
					i = 0
				}
				values[at] = floats[i]
				at++
			}
		}
		median := func() float64 { return values[(len(values)-1)/2]/2 + values[len(values)/2]/2 }
		center := median()
		for i, x := range values {
			values[i] = math.Abs(x - center)
		}
		slices.Sort(values)
		appendFixed(out, median())
	}
	return nil
}

// deviationSlider finds the median distance by rank. The values that are nearest to the median are
// neighbours in the order, so it searches for the start of their range.
type deviationSlider struct {
	rankTree
	values []float64 // by row
	nans   int       // in the frame; they sort last among the values, and first among the distances
	start  int       // of the last range
}

func slideDeviation(all Groups) (Slider, error) {
	s := &deviationSlider{values: vec.BytesAs[float64](all.Args[0].Fixed())}
	return s, s.init(all)
}

func (s *deviationSlider) Add(rank int, count int32) bool {
	if math.IsNaN(s.values[s.all.Order[rank]]) {
		s.nans += int(count)
	}
	return s.rankTree.Add(rank, count)
}

func (s *deviationSlider) value(k int) float64 { return s.values[s.nth(k)] }

func (s *deviationSlider) AppendResult(out *columnar.Vector) error {
	if s.n == 0 {
		appendNull(out)
		return nil
	}
	center, k, numbers := s.value((s.n-1)/2)/2+s.value(s.n/2)/2, (s.n-1)/2-s.nans, s.n-s.nans
	if !isFinite(center) || k < 0 { // At least half of the distances are NaN.
		appendFixed(out, math.NaN())
		return nil
	}
	distance := func(i int) float64 {
		if i < 0 || i >= numbers {
			return math.Inf(1)
		}
		return math.Abs(s.value(i) - center)
	}
	s.start = searchNear(numbers-k-1, s.start, func(i int) bool { return center-s.value(i) <= s.value(i+k+1)-center })
	lower := max(distance(s.start), distance(s.start+k))
	upper := lower
	if s.n%2 == 0 {
		upper = min(distance(s.start-1), distance(s.start+k+1))
	}
	appendFixed(out, lower/2+upper/2)
	return nil
}

// searchNear is sort.Search in time that is logarithmic in the result's distance from a guess.
func searchNear(n, guess int, f func(int) bool) int {
	lo, hi := 0, n
	for at, step := min(guess, n-1), 1; lo <= at && at < hi; step *= 2 {
		if f(at) {
			hi, at = at, at-step
		} else {
			lo, at = at+1, at+step
		}
	}
	return lo + sort.Search(hi-lo, func(i int) bool { return f(lo + i) })
}
