package manifest

import (
	"math/bits"
	"slices"
	"sort"
	"sync"

	"skein/internal/base/simd"
	"skein/storage/internal/idlist"
)

var scratches = sync.Pool{New: func() any { return new(idlist.Scratch) }}

// runSearch finds the places of ids among the members of one sorted run.
//
// The id map names the cell of an id, and the zones of the cell's frames leave a few to decode. Each decoded frame is
// compared with all ids, so none is decoded twice, and ids that are stored together need the map only once.
type runSearch struct {
	reader  IDReader
	members []*Entry
	base    int // the Place.Segment of the first member
	sought  idTable
	places  []Place
	decoded []Rows // the frames, by member; nil if there is one id
	scratch *idlist.Scratch
}

// searchRun sets the places of those ascending ids that the members have. All ids lie in the range of the run.
func searchRun(r IDReader, members []*Entry, base int, ids []uint64, places []Place) error {
	recent := members[0].Run().recent
	if recent.recall(members, base, ids, places) {
		return nil
	}
	s := &runSearch{reader: r, members: members, base: base, places: places, scratch: scratches.Get().(*idlist.Scratch)}
	defer scratches.Put(s.scratch)
	if len(ids) > 1 {
		s.sought, s.decoded = newIDTable(ids), make([]Rows, len(members))
	}
	err := s.findAll(ids)
	if err == nil {
		recent.remember(members, base, ids, places)
	}
	return err
}

// findAll sets the places that are still unknown. It asks the id map for each id, until decoding all frames is cheaper.
func (s *runSearch) findAll(ids []uint64) error {
	if s.members[0].Run().MapParts() == 0 && len(ids) > 1 {
		return s.searchAll(ids)
	}
	// A question to the map costs about as much as decoding a frame, so there are no more questions than frames.
	budget := StoredRows(s.members)/idlist.FrameRows + 1
	for i, id := range ids {
		if s.places[i].Segment >= 0 { // A recent search, or a frame that was decoded for another id, had it.
			continue
		}
		budget--
		if budget < 0 {
			return s.searchAll(ids[i:])
		}
		if err := s.find(id, &s.places[i]); err != nil {
			return err
		}
	}
	return nil
}

// searchAll decodes all frames in the range of some ids.
func (s *runSearch) searchAll(ids []uint64) (err error) {
	for m := 0; m < len(s.members) && err == nil; m++ {
		err = s.members[m].eachFrame(s.reader, ids[0], ids[len(ids)-1]+1, func(row int, frame []int64) { s.match(m, row, frame) })
	}
	return err
}

// find sets the place of one id, and leaves it as it is if no member has the id.
func (s *runSearch) find(id uint64, place *Place) error {
	run := s.members[0].Run()
	if run.MapParts() == 0 {
		return s.searchMembers(id, place)
	}
	cell := -1
	err := s.reader.WithIDMap(run.ID, run.mapPart(id), func(l idlist.List) error {
		tag, found, err := l.Tag(s.scratch, id)
		if found {
			cell = tag
		}
		return err
	})
	// Only the last member that starts at or before the cell can have it. There is none for an id that the map lacks.
	m := sort.Search(len(s.members), func(m int) bool { return s.members[m].Member.firstCell > cell }) - 1
	if err != nil || m < 0 {
		return err
	}
	member := s.members[m]
	cell -= member.Member.firstCell
	if cell >= len(member.Member.cells) { // The cell belonged to a later member, which compaction has removed.
		return nil
	}
	from, to := member.cellRows(cell)
	return s.searchRows(m, from, to, id, place)
}

// searchMembers is find for a run without an id map.
func (s *runSearch) searchMembers(id uint64, place *Place) (err error) {
	for m := 0; m < len(s.members) && place.Segment < 0 && err == nil; m++ {
		err = s.searchRows(m, 0, s.members[m].Meta.Rows, id, place)
	}
	return err
}

// searchRows decodes the frames with the rows [from, to) of a member, until an id has its place.
func (s *runSearch) searchRows(m, from, to int, id uint64, place *Place) error {
	return s.reader.WithRowIDs(s.members[m].ID, s.members[m].Meta, func(l idlist.List) error {
		for frame := from / idlist.FrameRows; frame*idlist.FrameRows < min(to, l.Len()) && place.Segment < 0; frame++ {
			searched := s.decoded != nil && s.decoded[m].Has(frame) // match has compared it with all sought ids.
			if searched || !l.Zone(frame).Has(id) {
				continue
			}
			ids, err := l.Frame(s.scratch, frame)
			if err != nil {
				return err
			}
			if s.decoded != nil {
				s.decoded[m].Add(frame)
				s.match(m, frame*idlist.FrameRows, ids)
			} else if at := indexOf(ids, int64(id)); at >= 0 {
				*place = Place{int32(s.base + m), int32(frame*idlist.FrameRows + at)}
			}
		}
		return nil
	})
}

// indexOf returns the position of an id in a decoded frame, or -1.
func indexOf(ids []int64, id int64) int {
	var found [idlist.FrameRows]int32
	if simd.SelectRange(found[:], ids, nil, id, id) == 0 {
		return -1
	}
	return int(found[0])
}

// match sets the place of each sought id that a decoded frame has. The frame starts at a row of member m.
func (s *runSearch) match(m, row int, frame []int64) {
	t := &s.sought
	filter, shift := t.filter, t.shift&63
	for k, id := range frame {
		if bit := hashID(uint64(id)) >> shift; filter[bit>>6]>>(bit&63)&1 != 0 {
			for i := t.index(uint64(id)); i < len(t.ids) && t.ids[i] == uint64(id); i++ {
				s.places[i] = Place{int32(s.base + m), int32(row + k)}
			}
		}
	}
}

// idTable is a hash table of ascending ids, with a filter that rules out most others.
type idTable struct {
	ids    []uint64
	slots  []int32  // indexes in ids, or -1
	filter []uint64 // a word for each slot
	shift  int      // of a hash to its bit in filter
}

func hashID(id uint64) uint64 { return id * 0x9e3779b97f4a7c15 }

func newIDTable(ids []uint64) idTable {
	width := bits.Len(uint(len(ids) + len(ids)/2))
	t := idTable{ids, slices.Repeat([]int32{-1}, 1<<width), make([]uint64, 1<<width), 64 - 6 - width}
	for i, id := range slices.Backward(ids) {
		bit := hashID(id) >> t.shift
		t.filter[bit>>6] |= 1 << (bit & 63)
		*t.slot(id) = int32(i)
	}
	return t
}

func (t *idTable) slot(id uint64) *int32 {
	at := int(hashID(id) >> t.shift >> 6)
	for t.slots[at] >= 0 && t.ids[t.slots[at]] != id {
		at = (at + 1) & (len(t.slots) - 1)
	}
	return &t.slots[at]
}

// index returns the first index of an id, or the number of ids.
func (t *idTable) index(id uint64) int {
	if i := *t.slot(id); i >= 0 {
		return int(i)
	}
	return len(t.ids)
}
