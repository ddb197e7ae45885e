// Package keysearch finds rows by their primary keys. It uses the runs of package hashrun for the segments that they
// cover, and each other segment's own key index. The rows that it finds do not depend on that choice.
package keysearch

import (
	"bytes"
	"errors"
	"slices"
	"sort"

	"skein/internal/base/threshold"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Scope says where to search.
type Scope struct {
	Reader   *chunks.Reader
	Segments []*manifest.Entry // ascending by row id
	Tree     *manifest.KeyTree // of Segments, or nil
	Runs     *hashrun.Set      // may be nil
	Past     []*manifest.Entry // history segments
	// At is the timestamp at which the rows must be visible.
	At uint64
	// Skips, if not nil, rules out whole segments.
	Skips func(*manifest.Entry) bool
	// Unique ends the search for a key at its first row.
	Unique bool
}

// VisitFunc receives a row that has the key of a probe, with its id. It must not read the database. It returns
// false to end the search.
type VisitFunc func(probe int, seg *manifest.Entry, row int, id uint64) bool

// Overlaps reports whether the key range of one of the Segments intersects another. If not, a caller need not read its keys.
func (s *Scope) Overlaps(keys *segment.KeyMeta) bool {
	if s.Tree == nil {
		return slices.ContainsFunc(s.Segments, func(seg *manifest.Entry) bool { return seg.Meta.Key.Overlaps(keys) && s.includes(seg) })
	}
	return !s.Tree.Overlapping(keys.Min, keys.Max, func(first uint64) bool { return !s.includes(manifest.Find(s.Segments, first)) })
}

func (s *Scope) includes(seg *manifest.Entry) bool {
	return seg.MinTS <= s.At && !seg.AllDeleted(s.At) && (s.Skips == nil || !s.Skips(seg))
}

// Find visits the rows of up to hashrun.MaxProbes keys, in no particular order. The probes must ascend by key.
func (s *Scope) Find(probes []segment.KeyProbe, visit VisitFunc) error {
	if len(probes) == 0 {
		return nil
	}
	for i := 1; i < len(probes); i++ {
		if sameKey(&probes[i-1], &probes[i]) {
			return s.findRepeated(probes, visit)
		}
	}
	return s.findDistinct(probes, visit)
}

func sameKey(a, b *segment.KeyProbe) bool { return a.Hash == b.Hash && bytes.Equal(a.Key, b.Key) }

// findRepeated searches for each key once. Each repetition would otherwise meet all old versions of its row.
func (s *Scope) findRepeated(probes []segment.KeyProbe, visit VisitFunc) error {
	var distinct []segment.KeyProbe
	var starts []int
	for i := range probes {
		if i == 0 || !sameKey(&probes[i-1], &probes[i]) {
			distinct, starts = append(distinct, probes[i]), append(starts, i)
		}
	}
	starts = append(starts, len(probes))
	return s.findDistinct(distinct, func(key int, seg *manifest.Entry, row int, id uint64) bool {
		for i := starts[key]; i < starts[key+1]; i++ {
			if !visit(i, seg, row, id) {
				return false
			}
		}
		return true
	})
}

func (s *Scope) findDistinct(probes []segment.KeyProbe, visit VisitFunc) error {
	f := search{Scope: *s, probes: probes, visit: visit, missing: len(probes)}
	f.inUncovered()
	f.inRuns()
	for _, seg := range s.Past {
		f.inSegment(seg, 0, len(probes), nil)
	}
	return f.err
}

// search is one call of Find.
type search struct {
	Scope
	probes  []segment.KeyProbe
	visit   VisitFunc
	found   manifest.Rows // the probes that are done, if Unique
	missing int           // the number of the others, or 0 if visit has ended the search
	err     error
}

func (f *search) goesOn() bool { return f.missing > 0 && f.err == nil }

func (f *search) report(probe int, seg *manifest.Entry, row int, id uint64) {
	switch {
	case f.missing == 0 || f.found.Has(probe):
	case !f.visit(probe, seg, row, id):
		f.missing = 0
	case f.Unique:
		f.missing--
		if f.missing > 0 {
			f.found.Add(probe)
		}
	}
}

// inUncovered searches the segments that no run covers.
func (f *search) inUncovered() {
	switch {
	case !f.prefersTree():
		for from, to := range f.Runs.Uncovered(f.Segments) {
			for _, seg := range slices.Backward(f.Segments[from:to]) {
				f.inSegment(seg, 0, len(f.probes), nil)
			}
		}
	case len(f.probes) < threshold.KeysBySegment.Int():
		for i := range f.probes {
			f.inOverlapping(i, i+1)
		}
	default:
		f.inOverlapping(0, len(f.probes))
	}
}

// prefersTree reports whether the runs cover few segments. Those have wide key ranges, so the tree would list them all.
func (f *search) prefersTree() bool {
	if f.Tree == nil || f.Runs == nil {
		return f.Tree != nil
	}
	covered := len(f.Segments)
	for from, to := range f.Runs.Uncovered(f.Segments) {
		covered -= to - from
	}
	return 4*covered < len(f.Segments)
}

// inOverlapping searches the uncovered segments in the key range of the probes [from, to).
func (f *search) inOverlapping(from, to int) {
	rest := f.missing - (to - from)
	f.Tree.Overlapping(f.probes[from].Key, f.probes[to-1].Key, func(first uint64) bool {
		if seg := manifest.Find(f.Segments, first); !f.Runs.Covers(seg) {
			f.inSegment(seg, from, to, nil)
		}
		return f.goesOn() && f.missing > rest
	})
}

// inSegment looks the probes [from, to) up in a segment's own index. If only is not nil, it reports only the rows of that run.
func (f *search) inSegment(seg *manifest.Entry, from, to int, only *hashrun.Run) {
	if !f.goesOn() {
		return
	}
	keys := seg.Meta.Key
	first := from + sort.Search(to-from, func(i int) bool { return bytes.Compare(f.probes[from+i].Key, keys.Min) >= 0 })
	n := sort.Search(to-first, func(i int) bool { return bytes.Compare(f.probes[first+i].Key, keys.Max) > 0 })
	if n == 0 || !f.includes(seg) {
		return
	}
	matches, err := f.Reader.RowsOfKeys(seg.ID, seg.Meta, f.probes[first:first+n])
	f.err = err
	if err == nil && seg.Member != nil {
		f.reportSorted(seg, first, matches, only)
		return
	}
	for _, m := range matches {
		for i := len(m.Rows) - 1; i >= 0 && f.goesOn() && !f.found.Has(first+m.Probe); i-- { // The newest version is last.
			if row := m.Rows[i]; seg.Visible(row, f.At) && (only == nil || only.Covers(seg.RowID(row))) {
				f.report(first+m.Probe, seg, row, seg.RowID(row))
			}
		}
	}
}

// reportSorted ends inSegment for a member of a sorted run, whose ids it reads at once. The matches count from probe first.
func (f *search) reportSorted(seg *manifest.Entry, first int, matches []chunks.KeyMatch, only *hashrun.Run) {
	var probes, rows []int
	for _, m := range matches {
		for _, row := range m.Rows {
			if ts, deleted := seg.Deletes.DeletedAt(row); !deleted || ts > f.At {
				probes, rows = append(probes, first+m.Probe), append(rows, row)
			}
		}
	}
	var ids []uint64
	ids, f.err = seg.ReadIDsAt(f.Reader, rows)
	for i := 0; i < len(rows) && f.goesOn(); i++ {
		if seg.VisibleWithID(rows[i], ids[i], f.At) && (only == nil || only.Covers(ids[i])) {
			f.report(probes[i], seg, rows[i], ids[i])
		}
	}
}

// inRuns searches the covered segments.
func (f *search) inRuns() {
	if f.Runs == nil || !f.goesOn() {
		return
	}
	sought := make([]hashrun.Probe, len(f.probes))
	for i := range sought {
		sought[i] = hashrun.NewProbe(f.probes[i].Hash, i)
	}
	sought = hashrun.Sort(sought)
	for _, run := range f.Runs.Runs() {
		if !f.goesOn() {
			return
		}
		if f.missing < len(sought) {
			sought = slices.DeleteFunc(sought, func(p hashrun.Probe) bool { return f.found.Has(p.Index()) })
		}
		var hits []hashrun.Hit
		f.err = run.Find(f.Reader, sought, func(probe int, id uint64) {
			if hashrun.MayBeVisible(f.Segments, id, f.At) {
				hits = append(hits, hashrun.Hit{ID: id, Probe: probe})
			}
		})
		if errors.Is(f.err, hashrun.ErrDamaged) {
			f.err = nil
			f.without(run)
			continue
		}
		if f.err == nil {
			hits, f.err = f.Runs.Locate(f.Reader, f.Segments, hits)
		}
		hits = slices.DeleteFunc(hits, func(h hashrun.Hit) bool { return !f.Segments[h.Segment].VisibleWithID(int(h.Row), h.ID, f.At) })
		for len(hits) > 0 && f.goesOn() {
			hits = hits[f.verify(hits):]
		}
	}
}

// without searches the rows of a damaged run.
func (f *search) without(run *hashrun.Run) {
	for _, seg := range f.Segments {
		if f.Runs.Covers(seg) {
			f.inSegment(seg, 0, len(f.probes), run)
		}
	}
}

// verify reports those of the first segment's hits whose rows have the sought keys. It returns how many hits it has used.
func (f *search) verify(hits []hashrun.Hit) int {
	seg := f.Segments[hits[0].Segment]
	hits = hits[:sort.Search(len(hits), func(i int) bool { return hits[i].Segment > hits[0].Segment })]
	if !f.includes(seg) {
		return len(hits)
	}
	rows, keys := make([]int, len(hits)), make([][]byte, len(hits))
	for i, h := range hits {
		rows[i], keys[i] = int(h.Row), f.probes[h.Probe].Key
	}
	var equal []int
	equal, f.err = f.Reader.CompareKeys(seg.ID, seg.Meta, rows, keys)
	for _, i := range equal {
		f.report(hits[i].Probe, seg, rows[i], hits[i].ID)
	}
	return len(hits)
}
