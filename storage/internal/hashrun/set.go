package hashrun

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"skein/storage/internal/manifest"
)

// Set is the runs of one key. It is immutable, and nil has no runs.
type Set struct {
	runs    []*Run
	covered []Range // ascending, and not adjacent
}

func newSet(runs []*Run) *Set {
	if len(runs) == 0 {
		return nil
	}
	slices.SortStableFunc(runs, func(a, b *Run) int { return cmp.Compare(a.rows, b.rows) })
	var ranges []Range
	for _, run := range runs {
		for _, e := range run.extents {
			ranges = append(ranges, e.Range)
		}
	}
	slices.SortFunc(ranges, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	s := &Set{runs: runs}
	for _, r := range ranges {
		if n := len(s.covered); n > 0 && s.covered[n-1].End == r.First {
			s.covered[n-1].End = r.End
		} else {
			s.covered = append(s.covered, r)
		}
	}
	return s
}

// Runs returns the runs from the smallest on, which usually has the newest rows. The caller must not change the list.
func (s *Set) Runs() []*Run {
	if s == nil {
		return nil
	}
	return s.runs
}

// Bytes returns the stored size.
func (s *Set) Bytes() (n int64) {
	for _, run := range s.Runs() {
		n += int64(run.bytes)
	}
	return n
}

// from returns the covered ranges that end after an id.
func (s *Set) from(id uint64) []Range {
	if s == nil {
		return nil
	}
	return s.covered[sort.Search(len(s.covered), func(i int) bool { return s.covered[i].End > id }):]
}

// Covers reports whether the runs cover a whole segment, which must not be a history segment.
func (s *Set) Covers(seg *manifest.Entry) bool {
	next := s.from(seg.FirstRow)
	return len(next) > 0 && next[0].First <= seg.FirstRow && seg.LastRow() < next[0].End
}

// gaps returns what the set does not cover of a range.
func (s *Set) gaps(r Range) (gaps []Range) {
	for _, c := range s.from(r.First) {
		if c.First >= r.End {
			break
		}
		if c.First > r.First {
			gaps = append(gaps, Range{r.First, c.First})
		}
		r.First = c.End
	}
	if r.First < r.End {
		gaps = append(gaps, r)
	}
	return gaps
}

// Uncovered yields the positions [from, to) of the segments that the set does not cover, without a visit to each.
// The segments must ascend by row id.
func (s *Set) Uncovered(segments []*manifest.Entry) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		for at := 0; at < len(segments); {
			rest := segments[at:]
			next, n := s.from(rest[0].FirstRow), len(rest)
			if s.Covers(rest[0]) {
				at += sort.Search(n, func(i int) bool { return rest[i].LastRow() >= next[0].End })
				continue
			}
			if len(next) > 0 {
				n = max(sort.Search(n, func(i int) bool { return rest[i].FirstRow >= next[0].First }), 1)
			}
			if !yield(at, at+n) {
				return
			}
			at += n
		}
	}
}

// Hit is a row that has the hash of a probe.
type Hit struct {
	ID    uint64
	Probe int
	manifest.Place
}

// Locate sets the places of hits, and sorts the hits by them. It leaves out the rows that are gone, and those of segments
// that the set covers only in part. The segments must ascend by row id.
func (s *Set) Locate(r manifest.IDReader, segments []*manifest.Entry, hits []Hit) ([]Hit, error) {
	if len(hits) == 0 {
		return nil, nil
	}
	slices.SortFunc(hits, func(a, b Hit) int { return cmp.Compare(a.ID, b.ID) })
	ids := make([]uint64, len(hits))
	for i := range hits {
		ids[i] = hits[i].ID
	}
	places, err := manifest.Places(r, segments, ids)
	if err != nil {
		return nil, err
	}
	kept := hits[:0]
	for i, place := range places {
		if place.Segment >= 0 && s.Covers(segments[place.Segment]) {
			kept = append(kept, Hit{ids[i], hits[i].Probe, place})
		}
	}
	slices.SortFunc(kept, func(a, b Hit) int { return int(cmp.Or(a.Segment-b.Segment, a.Row-b.Row)) })
	return kept, nil
}

// MayBeVisible rules out most hits that a reader at ts does not see, without reading anything. A key that is often
// updated has a hit for each old version.
func MayBeVisible(segments []*manifest.Entry, id, ts uint64) bool {
	i := sort.Search(len(segments), func(i int) bool { return segments[i].FirstRow > id }) - 1
	if i < 0 || segments[i].Member != nil {
		return i >= 0
	}
	row, ok := segments[i].Row(id)
	return ok && segments[i].Visible(row, ts)
}
