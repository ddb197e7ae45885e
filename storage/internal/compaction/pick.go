package compaction

import (
	"time"

	"skein/catalog"
	"skein/storage/internal/encoding"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

const (
	sizeClassRatio  = 8
	maxMergedInputs = 4096
	// A growing run of segments with more than a block each waits for largeFanIn times as many segments, or until it fills
	// a segment. They scan almost as fast as a full one, and a merge of fewer would have to be repeated.
	largeFanIn = 4
	// A segment is rewritten once 1/DeadShare of its rows are deleted.
	DeadShare = 10
	// In an idle tablet, a segment is rewritten if a merge enlarges it by 1/idleShare.
	idleShare = 8
	// idleDeadShare is DeadShare in a quiet tablet.
	idleDeadShare = 1024
	// idleMemberDeadShare is the same for a sorted run, over all members of which the rows of one commit are scattered.
	idleMemberDeadShare = 32
)

// Policy is what decides which segments of a tablet are worth compacting.
type Policy struct {
	Table *catalog.Table
	// MinSegments is the number of segments of one size class that are worth a merge.
	MinSegments int
	// Horizon is the timestamp up to which deleted rows may be left out.
	Horizon uint64
	// MaxBytes bounds the decoded input of a merge of several segments.
	MaxBytes int64
	// Quiet is set for an idle tablet, in which smaller gains justify a rewrite.
	Quiet bool
	// Force makes any garbage worth a rewrite.
	Force bool
	// Format is that of a rewrite. With Force, an older format is worth one.
	Format encoding.Format
	// KnowsDefault reports whether a column has a known value in older segments.
	KnowsDefault func(column int) bool

	// Target is the order that the segments should have. The remaining fields matter only if there is one.
	Target Target
	// MemberRows is the size of a full member of a sorted run.
	MemberRows int
	// Room is the disk space that one sorting merge may take.
	Room int64
	// Stalled says that the disk has no room for sorting, so small segments must merge without it.
	Stalled bool
	// FreshFrom is the first row id that was written since the tablet was last quiet. The runs from there on are worth one
	// merge whatever their sizes, so that a load ends in few runs.
	FreshFrom uint64
	// Overdue is the commit timestamp up to which unsorted rows have waited long enough for more.
	Overdue uint64
	// Busy has the ids of the segments that sorting merges are replacing.
	Busy map[uint64]bool
	// Now is the time from which the ttl counts back. It is zero if the disk is too full to wait for rows to expire.
	Now time.Time
}

// Take adds segments to Busy.
func (p *Policy) Take(segments []*manifest.Entry) {
	for _, s := range segments {
		p.Busy[s.ID] = true
	}
}

// Pick returns disjoint runs of adjacent segments, or nil. Each run is to become one segment.
func (p Policy) Pick(segments []*manifest.Entry) [][]*manifest.Entry {
	return (&picker{Policy: p, manifest: segments}).pick()
}

// picker applies a Policy to one manifest.
type picker struct {
	Policy
	manifest []*manifest.Entry
	before   []int64 // before[i] is the memory that decoding manifest[:i] takes
}

// fits reports whether a run that begins at first may include last.
func (p *picker) fits(first, last int) bool {
	return first == last || (last-first < maxMergedInputs && p.before[last+1]-p.before[first] <= p.MaxBytes)
}

// HasUnknownColumn reports whether a segment has a column that this replica's metadata does
// not know yet, or knows only with an earlier type. Rewriting the segment would lose that column.
func HasUnknownColumn(table *catalog.Table, m *segment.Meta) bool {
	for i := range m.Columns {
		if id := m.Columns[i].ID; id >= table.NextColumnID && !hasColumn(table, i, id) {
			return true
		}
	}
	return m.WithStoredTypes(table) != table
}

// hasFormerDecimals reports whether a segment has decimals in a numeric column, which each read must convert.
func (p *Policy) hasFormerDecimals(m *segment.Meta) bool {
	for i, c := range p.Table.Columns {
		if at := m.ColumnIndex(p.Table.ColumnID(i)); at >= 0 && m.Columns[at].Converts(c.Type) {
			return true
		}
	}
	return false
}

// hasColumn reports whether the table has a column id, probably at an ordinal.
func hasColumn(t *catalog.Table, ordinal, id int) bool {
	return (ordinal < len(t.Columns) && t.ColumnID(ordinal) == id) || t.ColumnByID(id) >= 0
}

// droppedBytes is how much of a segment belongs to dropped columns. It is 0 if
// no other column remains, since a segment needs one.
func (p *Policy) droppedBytes(m *segment.Meta) (bytes int) {
	remains := false
	for i := range m.Columns {
		if c := &m.Columns[i]; hasColumn(p.Table, i, c.ID) {
			remains = true
		} else {
			bytes += int(c.Chunk.Size)
		}
	}
	if !remains {
		return 0
	}
	return bytes
}

// droppable is how many rows of a segment can be left out.
func (p *picker) droppable(s *manifest.Entry) int {
	if s.Dropped != 0 {
		if s.Dropped <= p.Horizon {
			return s.Meta.Rows
		}
		return 0
	}
	return s.Deletes.TotalAt(p.Horizon)
}

// pick returns disjoint runs of adjacent segments to merge or rewrite, or nil. It visits every segment, so it returns
// all runs of one kind at once. Small segments take priority over deleted rows, because each merge would otherwise cost
// more as they pile up.
func (p *picker) pick() [][]*manifest.Entry {
	rows := make([]int, len(p.manifest)) // that remain
	p.before = make([]int64, len(p.manifest)+1)
	for i, s := range p.manifest {
		if HasUnknownColumn(p.Table, s.Meta) {
			return nil // until the metadata has caught up
		}
		rows[i] = s.Meta.Rows - p.droppable(s)
		p.before[i+1] = p.before[i]
		if rows[i] > 0 {
			p.before[i+1] += decodedSize(s.Meta)
		}
	}
	taken := make([]bool, len(p.manifest))
	runs := p.ofClass(sizeClassRatio, rows, taken)
	if runs = append(runs, p.heavyRuns(rows, taken)...); runs != nil {
		return runs
	}
	largest := segment.MaxRows / 2
	if p.Target.Order != nil && !p.Stalled {
		largest = segment.BlockRows / sizeClassRatio // Larger ones are merged when they are sorted.
	}
	for class := sizeClassRatio * sizeClassRatio; class <= largest; class *= sizeClassRatio {
		if runs := p.ofClass(class, rows, taken); runs != nil {
			return runs
		}
	}
	if p.Quiet {
		return p.pickIdle(rows)
	}
	return nil
}

// heavyRuns returns runs of adjacent segments that are not yet taken and have enough garbage for a rewrite.
func (p *picker) heavyRuns(rows []int, taken []bool) (runs [][]*manifest.Entry) {
	heavy := func(i int) bool { return !taken[i] && p.heavy(p.manifest[i], rows[i]) && !p.leavesSoon(p.manifest[i]) }
	for i := 0; i < len(p.manifest); {
		if !heavy(i) {
			i++
			continue
		}
		end, total := i+1, rows[i]
		for end < len(p.manifest) && p.fits(i, end) && heavy(end) &&
			total+rows[end] <= segment.MaxRows && p.mergeable(p.manifest[i], p.manifest[end]) {
			total, end = total+rows[end], end+1
		}
		runs = append(runs, p.manifest[i:end:end])
		i = end
	}
	return runs
}

// ofClass returns runs of segments of at most class rows and takes them.
func (p *picker) ofClass(class int, rows []int, taken []bool) (runs [][]*manifest.Entry) {
	// A segment of wide rows may be full long before it has MaxRows.
	member := func(i int) bool { return rows[i] <= class && p.before[i+1]-p.before[i] <= p.MaxBytes/2 }
	for i := 0; i < len(p.manifest); {
		total, largest, end, full := 0, 0, i, false
		for end < len(p.manifest) && p.fits(i, end) && member(end) && p.mergeable(p.manifest[i], p.manifest[end]) {
			if full = total+rows[end] > segment.MaxRows; full {
				break
			}
			total, largest, end = total+rows[end], max(largest, rows[end]), end+1
		}
		enough := p.MinSegments
		if growing := end == len(p.manifest) && !p.Quiet; growing && class > segment.BlockRows {
			enough *= largeFanIn
		}
		fillsSegment := full && end-i > 1 && total >= segment.MaxRows/2
		if total >= 2*largest && (end-i >= enough || fillsSegment) {
			runs = append(runs, p.manifest[i:end:end])
			for k := i; k < end; k++ {
				taken[k] = true
			}
		}
		i = max(end, i+1)
	}
	return runs
}

// pickIdle returns runs that fit into one segment, where that justifies rewriting the largest. Without any, it returns the
// segments that are only in memory, or have more than a few deleted rows.
func (p *picker) pickIdle(rows []int) (runs [][]*manifest.Entry) {
	unsorted := p.Target.Order == nil // Otherwise segments are merged when they are sorted, even if that has to wait.
	for i := 0; unsorted && i < len(p.manifest); {
		total, largest, end := 0, 0, i
		for end < len(p.manifest) && p.fits(i, end) && total+rows[end] <= segment.MaxRows && p.mergeable(p.manifest[i], p.manifest[end]) {
			total, largest, end = total+rows[end], max(largest, rows[end]), end+1
		}
		if end-i > 1 && (end-i >= p.MinSegments || total-largest >= largest/idleShare) {
			runs = append(runs, p.manifest[i:end:end])
		}
		i = max(end, i+1)
	}
	if runs != nil {
		return runs
	}
	for i, s := range p.manifest {
		share := idleDeadShare
		if s.Member != nil {
			share = idleMemberDeadShare
		}
		gone, resident := s.Meta.Rows-rows[i], s.Meta.Memory != nil && s.Dropped == 0
		if (resident || gone > 0 && gone >= s.Meta.Rows/share) && !p.leavesSoon(s) {
			runs = append(runs, p.manifest[i:i+1:i+1])
		}
	}
	return runs
}

// heavy reports whether enough of a segment's rows or bytes can be left out
// to rewrite it for that alone.
func (p *picker) heavy(s *manifest.Entry, remain int) bool {
	if p.Force {
		outdated := p.hasFormerDecimals(s.Meta) || s.Meta.HasChunksBefore(p.Format)
		return remain < s.Meta.Rows || s.Dropped == 0 && (p.droppedBytes(s.Meta)+s.Meta.Slack() > 0 || outdated)
	}
	// Shared parts also hold replaced chunks. They may double a segment's size.
	return (s.Meta.Rows-remain)*DeadShare > s.Meta.Rows || s.Dropped == 0 && s.Meta.Slack() > s.Meta.ChunkBytes ||
		(s.Dropped == 0 && (p.droppedBytes(s.Meta)+int(s.Meta.Garbage.Bytes))*DeadShare > s.Meta.ChunkBytes)
}

// leavesSoon reports whether a sorting merge or the ttl will remove a segment, so that its rewrite would be wasted.
func (p *picker) leavesSoon(s *manifest.Entry) bool {
	return p.Busy[s.ID] || !p.Force && !p.Now.IsZero() && p.Target.expiresSoon(s, p.Now)
}

// mergeable reports whether two segments can be merged.
func (p *picker) mergeable(a, b *manifest.Entry) bool {
	return !p.standsAlone(a) && !p.standsAlone(b) && p.compatible(a.Meta, b.Meta)
}

// standsAlone reports whether a segment is dropped, or is one that only a sorting merge may join to others.
func (p *picker) standsAlone(s *manifest.Entry) bool {
	sorted := s.Member != nil || p.Target.Accepts(s.Order)
	return s.Dropped != 0 || sorted || p.Busy[s.ID]
}

// compatible reports whether the default of each column that only one of two segments has is known.
func (p *Policy) compatible(a, b *segment.Meta) bool {
	if a.SameColumns(b) {
		return true
	}
	for c := range p.Table.Columns {
		id := p.Table.ColumnID(c)
		if (a.ColumnIndex(id) < 0) != (b.ColumnIndex(id) < 0) && !p.KnowsDefault(c) {
			return false
		}
	}
	return true
}

// decodedSize is the memory that decoding a segment takes, as far as that is known.
func decodedSize(m *segment.Meta) int64 { return max(int64(m.ExpandedBytes()), m.DecodedBytes.Load()) }
