package join

import (
	"math"
	"slices"

	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/planner"
)

// makeFilters publishes the runtime filters of a loaded build side.
func (s *buildSide) makeFilters() {
	s.sought.publish(s.store)
	for _, b := range s.bounds {
		b.publish(s.store)
	}
	for i, f := range s.filters {
		if f == nil {
			continue
		}
		keys := s.store.Cols[s.spec.buildKeys[i]]
		if f.MayMatchNull {
			if valid := keys.Valid(); valid == nil || columnar.CountBits(valid, keys.Len()) == keys.Len() {
				f.Publish(keys, s.acct)
			}
		} else if low, words := s.keys.Bitmap(); words != nil {
			f.PublishBitmap(keys, low, words, s.acct)
		} else if s.keys.HasGaps() {
			f.PublishClustered(keys, s.acct)
		} else {
			f.Publish(keys, s.acct)
		}
	}
}

// attachFilters puts runtime filters of the build side as deep as possible
// below the probe parts.
func (s *buildSide) attachFilters(parts []*joinOp) {
	if !s.spec.dropProbe {
		return
	}
	s.sought.attach(s, parts)
	s.attachBounds(parts)
	s.filters = make([]*operator.DynamicFilter, len(s.spec.buildKeys))
	for i, key := range s.spec.probeKeys {
		if !operator.HasFilters(s.spec.keyTypes[i]) {
			continue
		}
		s.filters[i] = &operator.DynamicFilter{MayMatchNull: !slices.Contains(s.spec.strictProbe, key)}
		for _, j := range parts {
			j.probe = operator.PushFilter(j.probe, key, s.filters[i])
		}
	}
}

// boundFilter keeps the probe rows that satisfy an inequality for the extreme of a stored column.
type boundFilter struct {
	column int
	above  bool // the stored value must be the greater
	filter *operator.DynamicFilter
}

// attachBounds is attachFilters for the inequalities between two columns of integers or times.
func (s *buildSide) attachBounds(parts []*joinOp) {
	if len(s.spec.ranged) != 1 {
		return
	}
	for _, b := range s.spec.ranged[0].Bounds {
		stored, isColumn := b.Build.(*planner.Column)
		probed, also := b.Probe.(*planner.Column)
		if !isColumn || !also || b.NullBuild || b.NullProbe ||
			!planner.HasKeySets(s.input.Schema().Field(stored.Index).Type) || !planner.HasKeySets(parts[0].probe.Schema().Field(probed.Index).Type) {
			continue
		}
		f := boundFilter{stored.Index, b.Above, &operator.DynamicFilter{}}
		s.bounds = append(s.bounds, f)
		for _, j := range parts {
			j.probe = operator.PushFilter(j.probe, probed.Index, f.filter)
		}
	}
}

func (b boundFilter) publish(store *rowstore.Store) {
	if low, high, _ := store.Cols[b.column].IntegerRange(); b.above {
		b.filter.PublishRange(math.MinInt64, high)
	} else {
		b.filter.PublishRange(low, math.MaxInt64)
	}
}

var _ operator.FilterPusher = (*joinOp)(nil)

// PushFilter passes a filter to the input that has the column. A filter on a key of an
// inner or semi join also goes to the build side, which loads after the filter is published.
func (j *joinOp) PushFilter(col int, f *operator.DynamicFilter) bool {
	s := j.spec
	first := j.probe.Schema().NumFields() // output columns of the left input
	if s.buildLeft {
		first = j.build.input.Schema().NumFields()
	}
	left := col < first
	if !left {
		col -= first
	}
	switch {
	case !left && (!s.pairs || s.nearest != nil): // the mark column, or a nearest join, where dropping a row would make another one match
		return false
	case left == s.buildLeft:
		// Filtering out a row's match would make the join emit it padded with NULLs.
		if s.keepProbe || s.single || j.borrows {
			return false
		}
		j.build.pushFilter(col, f)
		return true
	}
	j.probe = operator.PushFilter(j.probe, col, f)
	if key := slices.Index(s.probeKeys, col); key >= 0 && !j.borrows && (s.kind == planner.InnerJoin || s.kind == planner.SemiJoin) {
		j.build.pushFilter(s.buildKeys[key], f)
	}
	return true
}

// pushedFilter is a filter on a column of the build side.
type pushedFilter struct {
	col    int
	filter *operator.DynamicFilter
}

// pushFilter filters the input once, although every part of the join asks for it.
func (s *buildSide) pushFilter(col int, f *operator.DynamicFilter) {
	if !slices.Contains(s.pushed, pushedFilter{col, f}) {
		s.pushed = append(s.pushed, pushedFilter{col, f})
		for i, part := range s.input {
			s.input[i] = operator.PushFilter(part, col, f)
		}
	}
}
