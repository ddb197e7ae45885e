package lake

import (
	"cmp"
	"slices"
)

// Run is the indexes from From up to, but not including, To.
type Run struct{ From, To int32 }

// Runs is a set of indexes into a list of delete files. Its runs ascend, and do not overlap.
type Runs []Run

// RunsOf returns the set of some indexes.
func RunsOf(indexes ...int32) Runs {
	var all []Run
	for _, i := range indexes {
		all = append(all, Run{i, i + 1})
	}
	return Union(all)
}

// Union returns the set of the indexes in some runs, which it sorts.
func Union(runs []Run) (out Runs) {
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(a.From, b.From) })
	for _, r := range runs {
		if n := len(out); n > 0 && r.From <= out[n-1].To {
			out[n-1].To = max(out[n-1].To, r.To)
		} else if r.From < r.To {
			out = append(out, r)
		}
	}
	return out
}

// Indexes lists the set in ascending order.
func (s Runs) Indexes() (all []int32) {
	for _, r := range s {
		for i := r.From; i < r.To; i++ {
			all = append(all, i)
		}
	}
	return all
}

// HasAny reports whether the set has one of some ascending indexes.
func (s Runs) HasAny(indexes ...int32) bool {
	for len(indexes) > 0 {
		at, _ := slices.BinarySearchFunc(s, indexes[0], func(r Run, i int32) int { return cmp.Compare(r.To-1, i) })
		if s = s[at:]; len(s) == 0 {
			break
		}
		if s[0].From <= indexes[0] {
			return true
		}
		at, _ = slices.BinarySearch(indexes, s[0].From)
		indexes = indexes[at:]
	}
	return false
}
