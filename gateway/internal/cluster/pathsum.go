package cluster

import (
	"bytes"
	"slices"

	"skein/internal/types/pathstats"
)

// paths combines what the tablets report of the paths of a jsonb column. old may be nil.
func (s *tableSum) paths(old *tableSum, ordinal int) []pathstats.Path {
	// A tablet draws a new sample only when many of its rows have changed.
	sameSample := func(a, b tabletColumns) bool { return bytes.Equal(a.pathsOf(ordinal), b.pathsOf(ordinal)) }
	if old != nil && ordinal < len(old.columns) && slices.EqualFunc(s.tablets, old.tablets, sameSample) {
		return old.columns[ordinal].Paths
	}
	var parts []pathstats.Part
	for _, t := range s.tablets {
		// A tablet without statistics, or with unreadable ones, is taken to resemble the others.
		if paths, err := pathstats.Decode(t.pathsOf(ordinal)); err == nil && len(paths) > 0 {
			parts = append(parts, pathstats.Part{Rows: t.rows, Paths: paths})
		}
	}
	return pathstats.Merge(parts)
}

func (t tabletColumns) pathsOf(ordinal int) []byte {
	if ordinal >= len(t.columns) {
		return nil
	}
	return t.columns[ordinal].Paths
}
