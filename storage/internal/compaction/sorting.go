package compaction

import (
	"slices"

	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

const (
	// RunMembers is how many full members a sorted run has at most. It is also the most runs that one merge reads.
	RunMembers = 64
	// MaxRunBytes bounds the stored size of a run, and so the disk space that its merge takes.
	MaxRunBytes = 512 << 20
	// maxRunInputs bounds the segments of a merge of runs. Time windows leave members that are not full.
	maxRunInputs = 8 * RunMembers
	// quietGrowth is by how many times a merge in a quiet tablet must exceed its largest input.
	quietGrowth = 3
	// overdueRows is the shortest tail that is sorted for its age. Scans could skip little of fewer blocks.
	overdueRows = 4 * segment.BlockRows
)

// Sorting is the work that a table's sort key asks for. Each element lists adjacent segments that are to become one sorted
// run. The elements are disjoint, and in the order of the manifest.
type Sorting struct {
	Sorts  [][]*manifest.Entry // are not in the target's order
	Merges [][]*manifest.Entry // are runs in the same order
}

// PickSorting returns the work for a table with a sort key. It never divides a run.
func (p *Policy) PickSorting(segments []*manifest.Entry) (work Sorting) {
	if slices.ContainsFunc(segments, func(s *manifest.Entry) bool { return HasUnknownColumn(p.Table, s.Meta) }) {
		return work // until the metadata has caught up
	}
	for spans := p.spansOf(segments); len(spans) > 0; {
		n, list := 0, &work.Sorts
		if spans[0].sorted {
			n, list = p.worthMerging(spans), &work.Merges
		} else {
			n = p.worthSorting(spans)
		}
		if n > 0 {
			if group := segments[spans[0].from : spans[n-1].from+spans[n-1].Segments]; p.knowsDefaults(group) {
				*list = append(*list, slices.Clip(group))
			}
		}
		spans = spans[max(n, 1):]
	}
	return work
}

// spansOf divides segments into the units that a sort or merge takes whole: plain segments and sorted runs.
func (p *Policy) spansOf(segments []*manifest.Entry) (spans []span) {
	for from, to := 0, 0; from < len(segments); from = to {
		_, to = manifest.Group(segments, from)
		s := span{Size: SizeOf(segments[from:to]...), from: from, segments: segments[from:to], sorted: p.Target.Accepts(segments[from].Order)}
		s.blocked = slices.ContainsFunc(s.segments, func(s *manifest.Entry) bool { return s.Dropped != 0 || p.Busy[s.ID] })
		spans = append(spans, s)
	}
	return spans
}

// FitsMember reports whether segments of a size can be sorted in memory, into one segment.
func (p *Policy) FitsMember(s Size) bool { return s.Rows <= p.MemberRows && s.Decoded <= p.MaxBytes }

func (p *Policy) fitsRun(s Size) bool {
	fitsMembers := s.Rows <= RunMembers*p.MemberRows && s.Decoded <= RunMembers*p.MaxBytes
	return fitsMembers && s.Segments <= maxRunInputs && s.Stored <= min(MaxRunBytes, p.Room)
}

// worthSorting returns how many of the first spans should be sorted now.
func (p *Policy) worthSorting(spans []span) (n int) {
	var total Size
	for ; n < min(len(spans), maxMergedInputs) && !spans[n].sorted && !spans[n].blocked; n++ {
		larger := total.plus(spans[n].Size)
		// A large run is written twice, and its new order may compress worse.
		if 2*larger.Stored > p.Room || n > 0 && !p.FitsMember(larger) {
			break
		}
		total = larger
	}
	// Further commits may join the newest segments, so these wait until a sort is worth its cost.
	growing := n == len(spans) && !p.Quiet
	halfFull := total.Rows >= p.MemberRows/2 || total.Decoded >= p.MaxBytes/2
	many := n >= largeFanIn*p.MinSegments && total.Rows > segment.BlockRows
	overdue := spans[0].segments[0].MinTS <= p.Overdue && total.Rows >= overdueRows
	if growing && !halfFull && !many && !overdue {
		return 0
	}
	return n
}

// worthMerging returns the most spans from the first on that should be merged now.
func (p *Policy) worthMerging(spans []span) (n int) {
	var total Size
	first, largest := &spans[0], 0
	joins := func(i int) bool { return i < len(spans) && !spans[i].blocked && first.order().Equal(spans[i].order()) }
	fits := func(i int) bool { return i < RunMembers && p.fitsRun(total.plus(spans[i].Size)) }
	for i := 0; joins(i) && fits(i) && (i == 0 || !p.apart(&spans[i-1], &spans[i])); i++ {
		total, largest = total.plus(spans[i].Size), max(largest, spans[i].Rows)
		// Both conditions make the result at least twice its largest input, which bounds how often a row is rewritten.
		fullTier := i+1 >= p.MinSegments && total.Rows >= max(p.MinSegments*3/4, 2)*largest
		fullRun := joins(i+1) && !fits(i+1) && total.Rows >= 2*largest
		if fullTier || fullRun || p.Quiet && p.worthInQuiet(spans[:i+1], total, largest) {
			n = i + 1
		}
	}
	return n
}

// worthInQuiet reports whether a quiet tablet should merge runs, of which the largest has the given rows.
func (p *Policy) worthInQuiet(spans []span, total Size, largest int) bool {
	switch {
	case len(spans) == 1: // Deletes may have left little of each member.
		return total.Segments > 1 && spans[0].order().Window == 0 && p.FitsMember(total.plus(total))
	case spans[0].segments[0].FirstRow >= p.FreshFrom:
		return true
	case p.Force:
		return total.Rows-largest >= largest/idleShare || total.Rows <= segment.BlockRows
	}
	return total.Rows >= quietGrowth*largest
}

// knowsDefaults reports whether each column that one of the segments lacks has a known value there.
func (p *Policy) knowsDefaults(segments []*manifest.Entry) bool {
	for c := range p.Table.Columns {
		id := p.Table.ColumnID(c)
		if slices.ContainsFunc(segments, func(s *manifest.Entry) bool { return s.Meta.ColumnIndex(id) < 0 }) && !p.KnowsDefault(c) {
			return false
		}
	}
	return true
}
