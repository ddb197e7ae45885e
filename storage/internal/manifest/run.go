package manifest

import (
	"iter"
	"math"
	"slices"
	"sort"

	"skein/storage/internal/idlist"
)

// Run is a sorted run: adjacent segments, its members, over which one range of RowIDs is scattered. It is immutable once
// readers can see it.
//
// Each member stores the ids of its rows. The way back leads through the run's id map, which names the cell of each id:
// a range of one member's rows that is quick to search. The map never changes, so it also names rows that are gone.
// [Places] has an example.
type Run struct {
	ID           uint64     // the local segment id under which the id map is stored
	First, Last  uint64     // the range of RowIDs
	Commits      []IDCommit // ascending; the first starts at or before First
	MinTS, MaxTS uint64     // of Commits
	MapBytes     int        // the stored size of the id map

	// mapFirsts has the first id in each part of the map. A run of one cell has no map, and neither has a history segment.
	// See also WithoutMap.
	mapFirsts []uint64
	inOrder   bool // the timestamps of Commits ascend
	recent    *recentSearches
}

// IDCommit is a range of RowIDs with one commit timestamp. It ends where the next one starts.
type IDCommit struct{ ID, TS uint64 }

// Member is what an Entry has as a part of a sorted run. It is immutable like the Entry.
type Member struct {
	Run          *Run
	Number       int    // ascends within the run, with gaps where members are gone
	MinID, MaxID uint64 // of its own rows

	firstCell int
	cells     []int // the first row of each cell

	loaded     []int64 // the ids of the rows from loadedFrom on; see Entry.Load
	loadedFrom int
}

// MapParts returns the number of stored parts of the id map.
func (r *Run) MapParts() int { return len(r.mapFirsts) }

// EndAfter returns the end of a range of ids that starts at first, and has about the given number of rows or one segment's. stored is
// the rows of all members.
func (r *Run) EndAfter(first uint64, rows, stored int) uint64 {
	parts := max(rows/idlist.MaxRows, 1)
	if r.MapParts() == 0 && stored > parts*idlist.MaxRows { // The ids are taken to be evenly spread.
		idsPerRow := (r.Last - r.First + 1) / uint64(stored)
		return min(first+idsPerRow*uint64(parts*idlist.MaxRows), r.Last+1)
	}
	if part := max(r.mapPart(first), 0) + parts; part < len(r.mapFirsts) {
		return r.mapFirsts[part]
	}
	return r.Last + 1
}

func (r *Run) mapPart(id uint64) int {
	return sort.Search(len(r.mapFirsts), func(i int) bool { return r.mapFirsts[i] > id }) - 1
}

// WithCommits returns the run with other commit timestamps, of which it keeps those of its own ids.
func (r *Run) WithCommits(commits []IDCommit) *Run {
	out := *r
	if out.recent == nil {
		out.recent = new(recentSearches)
	}
	out.Commits = slices.Clone(commits[commitOf(commits, r.First) : commitOf(commits, r.Last)+1])
	out.MinTS, out.MaxTS, out.inOrder = math.MaxUint64, 0, true
	for _, c := range out.Commits {
		out.MinTS, out.MaxTS, out.inOrder = min(out.MinTS, c.TS), max(out.MaxTS, c.TS), out.inOrder && c.TS >= out.MaxTS
	}
	return &out
}

// commitOf returns the index of the range that has an id.
func commitOf(commits []IDCommit, id uint64) (at int) {
	for n := len(commits); n > 1; n -= n / 2 {
		at += n / 2 &^ int(int64(id-commits[at+n/2].ID)>>63) // Scattered ids would mispredict a branch.
	}
	return at
}

// CommittedAt returns the commit timestamp of one of the run's rows.
func (r *Run) CommittedAt(id uint64) uint64 { return r.Commits[commitOf(r.Commits, id)].TS }

// CommittedBy divides the ids by a timestamp. All below early were committed by then, and none from late on.
func (r *Run) CommittedBy(ts uint64) (early, late uint64) {
	start := func(i int) uint64 {
		if i == len(r.Commits) {
			return r.Last + 1
		}
		return r.Commits[i].ID
	}
	if r.inOrder {
		early = start(sort.Search(len(r.Commits), func(i int) bool { return r.Commits[i].TS > ts }))
		return early, early
	}
	first, end := 0, len(r.Commits)
	for first < end && r.Commits[first].TS <= ts {
		first++
	}
	for first < end && r.Commits[end-1].TS > ts {
		end--
	}
	return start(first), start(end)
}

// CommitsByID returns the commit timestamps of adjacent entries of a manifest.
func CommitsByID(entries []*Entry) (commits []IDCommit) {
	for from := range Groups(entries) {
		s := entries[from]
		if run := s.Run(); run != nil {
			commits = append(append(commits, IDCommit{run.First, run.Commits[0].TS}), run.Commits[1:]...)
			continue
		}
		for _, c := range s.Commits {
			commits = append(commits, IDCommit{s.RowID(int(c.Row)), c.TS})
		}
	}
	return commits
}

// CoalesceByID merges adjacent ranges with equal timestamps. It also merges those at or below old, under the latest of
// their timestamps. It returns that timestamp as the horizon, or 0 if no precision was lost.
func CoalesceByID(commits []IDCommit, old uint64) (out []IDCommit, horizon uint64) {
	for _, c := range commits {
		switch last := len(out) - 1; {
		case last >= 0 && out[last].TS == c.TS:
		case last >= 0 && max(out[last].TS, c.TS) <= old:
			out[last].TS = max(out[last].TS, c.TS)
			horizon = max(horizon, out[last].TS)
		default:
			out = append(out, c)
		}
	}
	return out, horizon
}

// Run returns the sorted run that the entry is a member of, or nil.
func (s *Entry) Run() *Run {
	if s.Member == nil {
		return nil
	}
	return s.Member.Run
}

// InRun returns a copy of a member that belongs to another version of its run.
func (s *Entry) InRun(run *Run) *Entry {
	out := *s
	out.Member = new(*s.Member)
	out.join(run)
	return &out
}

// join completes a member that no reader can see yet.
func (s *Entry) join(run *Run) {
	s.Member.Run, s.FirstRow, s.MinTS, s.MaxTS = run, run.First, run.MinTS, run.MaxTS
}

// Key identifies an entry within its manifest, and ascends with it. A run has at least as many ids as members, so the
// key lies between FirstRow and LastRow.
func (s *Entry) Key() uint64 {
	if s.Member == nil {
		return s.FirstRow
	}
	return s.FirstRow + uint64(s.Member.Number)
}

// Group returns the entries [from, to) of a manifest that share their range of ids with entry i: the members of its
// sorted run, or only itself.
func Group(entries []*Entry, i int) (from, to int) {
	if entries[i].Member == nil {
		return i, i + 1
	}
	first := entries[i].FirstRow
	return sort.Search(i, func(k int) bool { return entries[k].FirstRow >= first }),
		i + sort.Search(len(entries)-i, func(k int) bool { return entries[i+k].FirstRow > first })
}

// Groups yields each Group of a manifest.
func Groups(entries []*Entry) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		for from, to := 0, 0; from < len(entries); from = to {
			if _, to = Group(entries, from); !yield(from, to) {
				return
			}
		}
	}
}

// Runs lists the sorted runs of a manifest.
func Runs(entries []*Entry) (runs []*Run) {
	for from := range Groups(entries) {
		if run := entries[from].Run(); run != nil {
			runs = append(runs, run)
		}
	}
	return runs
}

// StoredRows returns the rows of some entries, with the deleted ones.
func StoredRows(entries []*Entry) (rows int) {
	for _, s := range entries {
		rows += s.Meta.Rows
	}
	return rows
}
