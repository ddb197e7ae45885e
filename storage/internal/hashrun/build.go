package hashrun

import (
	"slices"
	"sort"

	"skein/internal/types/rowid"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// reach returns the ids of a segment, or of the sorted run that begins with it. It includes a short gap before a committed one,
// which no row will ever fill. Neighbours thus form one range, and stay covered if compaction merges them.
func reach(segments []*manifest.Entry, i int) Range {
	r := Range{segments[i].FirstRow, segments[i].LastRow() + 1}
	if i > 0 && r.First < rowid.Prepared && r.First-segments[i-1].LastRow() <= segment.MaxRows {
		r.First = segments[i-1].LastRow() + 1
	}
	return r
}

// rowsIn returns the positions of the rows of a segment whose ids are in a range.
func rowsIn(s *manifest.Entry, r Range) (from, to int) {
	if r.First <= s.FirstRow && s.LastRow() < r.End {
		return 0, s.Meta.Rows
	}
	return s.RowsBelow(r.First), s.RowsBelow(r.End)
}

// Builder makes a run of rows that a set does not cover. It holds them in memory. The zero value is ready for use.
type Builder struct {
	extents []extent
	probes  []Probe
	offsets []uint64 // by Probe.Index
	rows    int
}

// Rows returns how many rows have been added.
func (b *Builder) Rows() int { return b.rows }

// Empty reports whether the run would cover nothing.
func (b *Builder) Empty() bool { return len(b.extents) == 0 }

// Add adds what a set lacks of a segment outside of sorted runs. hashOf returns the xxHash64 of a row's key, if the row has one.
func (b *Builder) Add(set *Set, segments []*manifest.Entry, i int, hashOf func(row int) (uint64, bool)) {
	for _, r := range set.gaps(reach(segments, i)) {
		var offset uint64
		b.extents, offset = appendExtent(b.extents, r)
		from, to := rowsIn(segments[i], r)
		b.rows, b.probes, b.offsets = b.rows+to-from, slices.Grow(b.probes, to-from), slices.Grow(b.offsets, to-from)
		for k, id := range segments[i].AppendRowIDs(make([]int64, 0, to-from), from, to) {
			if hash, ok := hashOf(from + k); ok {
				b.probes, b.offsets = append(b.probes, NewProbe(hash, len(b.offsets))), append(b.offsets, offset+uint64(id)-r.First)
			}
		}
	}
}

// SortedPart is some ids of a sorted run that a set lacks. Any member may have their rows.
type SortedPart struct {
	Builder
	Last bool // the set lacks no further ids of the sorted run
}

// NewSortedPart returns the first ids that a set lacks of the sorted run that begins with segments[i], for about the
// given number of rows. All members that it Needs must be added before it is written.
func NewSortedPart(set *Set, segments []*manifest.Entry, i, rows int) *SortedPart {
	ids := reach(segments, i)
	gaps := set.gaps(ids)
	from, to := manifest.Group(segments, i)
	ids.End = segments[i].Run().EndAfter(gaps[0].First, rows, manifest.StoredRows(segments[from:to]))
	p := &SortedPart{Last: ids.End >= gaps[len(gaps)-1].End}
	for _, r := range set.gaps(ids) {
		p.extents, _ = appendExtent(p.extents, r)
	}
	return p
}

// Needs reports whether a member may have some of the rows.
func (p *SortedPart) Needs(m *manifest.Member) bool {
	return slices.ContainsFunc(p.extents, func(e extent) bool { return e.First <= m.MaxID && m.MinID < e.End })
}

// AddMember adds rows of a member, given all its ids. hashOf is that of Builder.Add.
func (p *SortedPart) AddMember(ids []int64, hashOf func(row int) (uint64, bool)) {
	for row, id := range ids {
		at := sort.Search(len(p.extents), func(i int) bool { return p.extents[i].End > uint64(id) })
		if at == len(p.extents) || uint64(id) < p.extents[at].First {
			continue
		}
		p.rows++
		if hash, ok := hashOf(row); ok {
			e := &p.extents[at]
			p.probes, p.offsets = append(p.probes, NewProbe(hash, len(p.offsets))), append(p.offsets, e.offset+uint64(id)-e.First)
		}
	}
}

// Write stores the run under an id that has never been used. After an error, some parts may be stored.
func (b *Builder) Write(id uint64, write WriteFunc) (*Run, error) {
	w := newWriter(id, b.extents, b.rows, len(b.probes), write)
	var entries [256]entry
	for probes := range slices.Chunk(Sort(b.probes), len(entries)) {
		for i, p := range probes {
			entries[i] = entry{p.hash(), b.offsets[p.Index()]}
		}
		w.add(entries[:len(probes)])
	}
	return w.finish()
}
