package join

import (
	"skein/internal/exec/operator"
	"skein/planner"
)

// makeFilters makes the runtime filters of a loaded build side known.
func (s *buildSide) makeFilters() {
	for i, f := range s.filters {
		if f != nil {
			f.Publish(s.store.Cols[s.spec.buildKeys[i]], s.acct)
		}
	}
}

// attachFilters puts runtime filters of the build side as deep as possible
// below the probe parts.
func (s *buildSide) attachFilters(parts []*joinOp) {
	if !s.spec.dropProbe {
		return
	}
	s.filters = make([]*operator.DynamicFilter, len(s.spec.buildKeys))
	for i, key := range s.spec.probeKeys {
		strict := false
		for _, k := range s.spec.strictProbe {
			strict = strict || k == key
		}
		if !strict || !planner.HasKeySets(s.spec.keyTypes[i]) {
			continue
		}
		s.filters[i] = &operator.DynamicFilter{}
		for _, j := range parts {
			j.probe = operator.PushFilter(j.probe, key, s.filters[i])
		}
	}
}

var _ operator.FilterPusher = (*joinOp)(nil)

// PushFilter passes a filter on a probe column to the probe input.
func (j *joinOp) PushFilter(col int, f *operator.DynamicFilter) bool {
	at, ok := j.probeColumn(col)
	if ok {
		j.probe = operator.PushFilter(j.probe, at, f)
	}
	return ok
}

// probeColumn maps an output column to the probe input's.
func (j *joinOp) probeColumn(col int) (int, bool) {
	n := j.probe.Schema().NumFields()
	if j.spec.buildLeft {
		col -= j.build.input.Schema().NumFields()
		if !j.spec.pairs {
			return 0, false
		}
	}
	return col, col >= 0 && col < n
}
