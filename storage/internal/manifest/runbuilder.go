package manifest

import (
	"fmt"
	"maps"
	"slices"

	"skein/storage/internal/idlist"
	"skein/storage/internal/segment"
)

const (
	// cellOverlap is the most frames of a cell whose zones have the same id. A search for one id decodes up to so many.
	// Twice the value saves up to one bit per row in the id map.
	cellOverlap = 16

	// A RunBuilder keeps the low pageBits of an id and its cell in 32 bits.
	pageBits = 16
	cellBits = 32 - pageBits
	maxCells = 1 << cellBits
)

// RunBuilder makes a sorted run of segments that come in order. It holds about 5 bytes per row. The zero value is ready.
type RunBuilder struct {
	members []*Entry
	cells   int
	pages   map[int64][]uint32 // the future id map, by id >> pageBits; each word has the rest of an id, and its cell
}

// Add appends a member, given the ids of its rows. It returns the segment to store, which has those ids. Finish completes
// the entry, except for its ID, Order and Deletes.
func (b *RunBuilder) Add(encoded *segment.Segment, ids []int64) (*Entry, *segment.Segment, error) {
	s := &Entry{Member: &Member{Number: len(b.members)}}
	stored, err := s.storeIDs(encoded, ids)
	if err == nil {
		err = b.addMember(s, ids)
	}
	if err != nil {
		return nil, nil, err
	}
	return s, stored, nil
}

// addMember divides a member that no reader can see yet into cells, and notes them for the id map.
func (b *RunBuilder) addMember(s *Entry, ids []int64) error {
	s.Member.firstCell, s.Member.cells = b.cells, cellsOf(ids)
	b.cells += len(s.Member.cells)
	if b.cells > maxCells {
		return fmt.Errorf("a sorted run of %d segments is too long", len(b.members)+1)
	}
	for i := range s.Member.cells {
		from, to := s.cellRows(i)
		b.addCell(s.Member.firstCell+i, ids[from:to])
	}
	b.members = append(b.members, s)
	return nil
}

// storeIDs adds the ids to the segment of a new member.
func (s *Entry) storeIDs(encoded *segment.Segment, ids []int64) (*segment.Segment, error) {
	if len(ids) != encoded.Rows() {
		return nil, fmt.Errorf("%d row ids for a segment of %d rows", len(ids), encoded.Rows())
	}
	stored, err := segment.WithRowIDs(encoded, idlist.Encode(ids, nil))
	if err == nil {
		zone := idlist.ZoneOf(ids)
		s.Meta, s.Member.MinID, s.Member.MaxID = segment.MetaOf(stored), zone.Min, zone.Max
	}
	return stored, err
}

// cellsOf divides a member into cells, and returns the first row of each. Ids that ascend need only one.
func cellsOf(ids []int64) []int {
	cells := []int{0}
	// Where most zones overlap, one of them begins. It is thus enough to count the zones around the least id of each.
	var zones []idlist.Zone // of the frames in the last cell
	var overlaps []int      // for each of them, how many of those zones have its least id
	for row := 0; row < len(ids); row += idlist.FrameRows {
		zone, own := idlist.ZoneOf(ids[row:min(row+idlist.FrameRows, len(ids))]), 1
		for i, other := range zones {
			if zone.Has(other.Min) {
				overlaps[i]++
			} else if other.Has(zone.Min) {
				own++
			}
		}
		zones, overlaps = append(zones, zone), append(overlaps, own)
		if slices.Max(overlaps) > cellOverlap { // This frame begins the next cell.
			cells, zones, overlaps = append(cells, row), append(zones[:0], zone), append(overlaps[:0], 1)
		}
	}
	return cells
}

// cellRows returns the rows [from, to) of a member's i-th cell.
func (s *Entry) cellRows(i int) (from, to int) {
	if cells := s.Member.cells; i+1 < len(cells) {
		return cells[i], cells[i+1]
	}
	return s.Member.cells[i], s.Meta.Rows
}

// addCell notes for the id map that some ids are in a cell.
func (b *RunBuilder) addCell(cell int, ids []int64) {
	if b.pages == nil {
		b.pages = map[int64][]uint32{}
	}
	for len(ids) > 0 {
		number := ids[0] >> pageBits
		page := b.pages[number]
		for ; len(ids) > 0 && ids[0]>>pageBits == number; ids = ids[1:] {
			page = append(page, uint32(ids[0])<<cellBits|uint32(cell))
		}
		b.pages[number] = page
	}
}

// Finish returns the run and the parts of its id map, or nil if there is no member. commits must cover all ids. The caller
// sets the run's ID, and stores the parts under it.
func (b *RunBuilder) Finish(commits []IDCommit) (run *Run, parts [][]byte) {
	if len(b.members) == 0 {
		return nil, nil
	}
	run = &Run{First: b.members[0].Member.MinID}
	for _, s := range b.members {
		run.First, run.Last = min(run.First, s.Member.MinID), max(run.Last, s.Member.MaxID)
	}
	run = run.WithCommits(commits)
	parts = b.encodeMap(run)
	for _, s := range b.members {
		s.join(run)
	}
	*b = RunBuilder{}
	return run, parts
}

// encodeMap lists all ids in ascending order, with their cells as tags.
func (b *RunBuilder) encodeMap(run *Run) (parts [][]byte) {
	if b.cells == 1 { // The map would name the same cell for every id.
		return nil
	}
	left := StoredRows(b.members)
	ids, cells := make([]int64, 0, min(left, idlist.MaxRows)), make([]int64, 0, min(left, idlist.MaxRows))
	present, cellOf := make(Rows, 1<<pageBits/64), new([1 << pageBits]uint16)
	for _, number := range slices.Sorted(maps.Keys(b.pages)) {
		clear(present) // Setting bits and reading them in order sorts the ids of a page.
		for _, word := range b.pages[number] {
			low := word >> cellBits
			present[low>>6] |= 1 << (low & 63)
			cellOf[low] = uint16(word)
		}
		delete(b.pages, number)
		for low := range present.All() {
			ids, cells, left = append(ids, number<<pageBits|int64(low)), append(cells, int64(cellOf[low])), left-1
			if len(ids) == idlist.MaxRows || left == 0 {
				part := idlist.Encode(ids, cells)
				parts, run.mapFirsts, run.MapBytes = append(parts, part), append(run.mapFirsts, uint64(ids[0])), run.MapBytes+len(part)
				ids, cells = ids[:0], cells[:0]
			}
		}
	}
	assertDistinctIDs(left)
	return parts
}

// Rewritten returns the successor of a member that keeps only some rows, and the segment to store. keep ascends, or is nil
// for all rows, and ids are those of the kept rows. The caller sets the entry's ID and Deletes.
func (s *Entry) Rewritten(encoded *segment.Segment, keep []int32, ids []int64) (*Entry, *segment.Segment, error) {
	m := &Member{Number: s.Member.Number, firstCell: s.Member.firstCell, cells: slices.Clone(s.Member.cells)}
	// The id map names cells by number, so each one stays, even if it is empty. It now starts after the kept rows before it.
	for i := 0; keep != nil && i < len(m.cells); i++ {
		m.cells[i], _ = slices.BinarySearch(keep, int32(m.cells[i]))
	}
	out := &Entry{Member: m, Order: s.Order}
	out.join(s.Member.Run)
	stored, err := out.storeIDs(encoded, ids)
	return out, stored, err
}
