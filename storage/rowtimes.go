package storage

import (
	"math"
	"slices"

	"skein/storage/internal/manifest"
)

// longRuns is the number of commit runs from which trimRuns considers a segment.
const longRuns = 64

// coalesceRuns merges adjacent runs with equal timestamps. It also merges adjacent runs at or below old, under the
// latest of their timestamps. Reads from that timestamp on are unaffected. It returns that timestamp, or 0 if no
// precision was lost.
func coalesceRuns(runs []manifest.CommitRun, old uint64) (out []manifest.CommitRun, horizon uint64) {
	for _, r := range runs {
		if n := len(out); n > 0 {
			last := &out[n-1]
			if last.TS == r.TS {
				continue
			}
			if last.TS <= old && r.TS <= old {
				last.TS = max(last.TS, r.TS)
				horizon = max(horizon, last.TS)
				continue
			}
		}
		out = append(out, r)
	}
	return out, horizon
}

// trimmableAt returns the timestamp by which about half of the commit runs of a segment or its sorted run are old. It
// assumes that they are roughly in timestamp order. It returns the greatest timestamp if they are few.
func trimmableAt(s *manifest.Entry) uint64 {
	switch run := s.Run(); {
	case run != nil && len(run.Commits) > longRuns:
		return run.Commits[len(run.Commits)/2].TS
	case len(s.Commits) > longRuns:
		return s.Commits[len(s.Commits)/2].TS
	}
	return math.MaxUint64
}

// trimSortedRun is trimRuns for the members of one sorted run, which it replaces in place.
func trimSortedRun(members []*manifest.Entry, old uint64) (horizon uint64, changed bool) {
	run := members[0].Run()
	commits, horizon := manifest.CoalesceByID(run.Commits, old)
	if len(commits) > len(run.Commits)/2 {
		return 0, false
	}
	run = run.WithCommits(commits)
	for i, s := range members {
		members[i] = s.InRun(run)
	}
	return horizon, true
}

// trimRuns coalesces the old commit runs of segments that have many, and rewrites their manifest records.
func (c *compactor) trimRuns(old uint64) error {
	v := c.tablet.views.current()
	if !slices.ContainsFunc(v.manifest, func(s *manifest.Entry) bool { return trimmableAt(s) <= old }) {
		return nil
	}
	return c.tablet.switchSegments(v, func(w *localWriter, next *segmentSet) error {
		next.manifest = slices.Clone(next.manifest)
		changed := false
		for i, end := range manifest.Groups(w.local.manifest) {
			s := next.manifest[i]
			if trimmableAt(s) > old {
				continue
			}
			if s.Member != nil {
				horizon, trimmed := trimSortedRun(next.manifest[i:end], old)
				changed, next.horizon = changed || trimmed, max(next.horizon, horizon)
				continue
			}
			runs, horizon := coalesceRuns(s.Commits, old)
			if len(runs) > len(s.Commits)/2 {
				continue
			}
			changed, next.horizon = true, max(next.horizon, horizon)
			ref := manifest.NewEntry(s.ID, s.Meta, s.FirstRow, runs)
			ref.RowIDs, ref.Dropped, ref.Deletes, ref.Order = s.RowIDs, s.Dropped, s.Deletes, s.Order
			next.manifest[i] = ref
			if err := w.set(manifestKey(s.Key()), ref.Encode()); err != nil {
				return err
			}
		}
		if !changed {
			return errNoSwitch
		}
		return nil
	})
}
