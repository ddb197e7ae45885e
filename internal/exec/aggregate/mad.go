package aggregate

import (
	"math"
	"sort"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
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
	values := vec.BytesAs[float64](groups.Args[0].Fixed())
	for g := range groups.len() {
		rows := groups.rows(g)
		reversed := descends(values, rows)
		value := func(k int) float64 {
			if reversed {
				k = len(rows) - 1 - k
			}
			return values[rows[k]]
		}
		numbers := searchNear(len(rows), len(rows), func(k int) bool { return math.IsNaN(value(k)) })
		appendDeviation(out, len(rows), numbers, len(rows)/4, value)
	}
	return nil
}

// descends reports whether the call's ORDER BY has put the greatest value first.
func descends(values []float64, rows []int32) bool {
	return len(rows) > 0 && coltype.CompareFloats(values[rows[0]], values[rows[len(rows)-1]]) > 0
}

// appendDeviation appends the result for n sorted values, of which those from numbers on are NaN. NaN is the least
// distance. The values that are nearest to the median are neighbours in the order, so it searches for
// the start of their range, from a guess. It returns that start.
func appendDeviation(out *columnar.Vector, n, numbers, guess int, value func(k int) float64) int {
	if n == 0 {
		appendNull(out)
		return guess
	}
	center, k := value((n-1)/2)/2+value(n/2)/2, (n-1)/2-(n-numbers)
	if !isFinite(center) || k < 0 { // At least half of the distances are NaN.
		appendFixed(out, math.NaN())
		return guess
	}
	distance := func(i int) float64 {
		if i < 0 || i >= numbers {
			return math.Inf(1)
		}
		return math.Abs(value(i) - center)
	}
	start := searchNear(numbers-k-1, guess, func(i int) bool { return center-value(i) <= value(i+k+1)-center })
	lower := max(distance(start), distance(start+k))
	upper := lower
	if n%2 == 0 {
		upper = min(distance(start-1), distance(start+k+1))
	}
	appendFixed(out, lower/2+upper/2)
	return start
}

// deviationSlider finds the values of a frame by rank.
type deviationSlider struct {
	rankTree
	values   []float64 // by row
	reversed bool
	nans     int // in the frame
	start    int // of the last range
}

func slideDeviation(all Groups) (Slider, error) {
	s := &deviationSlider{values: vec.BytesAs[float64](all.Args[0].Fixed())}
	s.reversed = descends(s.values, all.Order)
	return s, s.init(all)
}

func (s *deviationSlider) Add(rank int, count int32) bool {
	if math.IsNaN(s.values[s.all.Order[rank]]) {
		s.nans += int(count)
	}
	return s.rankTree.Add(rank, count)
}

func (s *deviationSlider) AppendResult(out *columnar.Vector) error {
	s.start = appendDeviation(out, s.n, s.n-s.nans, s.start, func(k int) float64 {
		if s.reversed {
			k = s.n - 1 - k
		}
		return s.values[s.nth(k)]
	})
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
