package storage

import (
	"cmp"
	"math"
	"slices"

	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
)

// idSet is a set of row ids that are dense, and come in any order. The zero value is empty.
type idSet struct {
	pages map[uint64]*idPage
	count int
	// The last page that was used.
	number uint64
	page   *idPage
}

const idPageBits = 20

type idPage [1 << idPageBits / 64]uint64

// word returns the word that has an id, or nil.
func (s *idSet) word(id uint64) *uint64 {
	if s.page == nil || s.number != id>>idPageBits {
		s.number = id >> idPageBits
		s.page = s.pages[s.number]
		if s.page == nil {
			return nil
		}
	}
	return &s.page[id/64%uint64(len(s.page))]
}

func (s *idSet) has(id uint64) bool {
	w := s.word(id)
	return w != nil && *w>>(id%64)&1 != 0
}

func (s *idSet) add(id uint64) {
	w := s.word(id)
	if w == nil {
		if s.pages == nil {
			s.pages = map[uint64]*idPage{}
		}
		s.pages[id>>idPageBits] = new(idPage)
		w = s.word(id)
	}
	s.count += int(^*w >> (id % 64) & 1)
	*w |= 1 << (id % 64)
}

// positions returns the indexes of the ids that the set has.
func (s *idSet) positions(ids []int64) []int32 {
	rows := make([]int32, 0, len(ids))
	for row, id := range ids {
		if s.has(uint64(id)) {
			rows = append(rows, int32(row))
		}
	}
	return rows
}

// ownRows is the state of the rows in some segments of a replica, by their ids.
type ownRows struct {
	commits   []manifest.IDCommit // from id 0 on
	live      idSet
	deleted   []deletedRow // those that readers of the past may see, by ascending id
	discarded uint64       // the latest delete of the others, which the horizon must reach
}

// everythingExpired makes readOwnRows list no deleted row.
const everythingExpired = math.MaxUint64

// readOwnRows returns the state of the rows of adjacent segments whose ids lie in [first, end). Deletes at or before expired
// are discarded.
func readOwnRows(r *chunks.Reader, segments []*manifest.Entry, first, end, expired uint64) (*ownRows, error) {
	own := new(ownRows)
	own.commits, _ = manifest.CoalesceByID(manifest.CommitsByID(segments), 0)
	if len(own.commits) == 0 || own.commits[0].ID > 0 { // The replica has no such row, so any timestamp serves.
		own.commits = slices.Insert(own.commits, 0, manifest.IDCommit{TS: 1})
	}
	var ids []int64
	for _, s := range segments {
		var times []uint64
		if s.LiveRows() < s.Meta.Rows {
			times = s.DeleteTimes()
		}
		var err error
		if ids, err = s.ReadIDs(r, ids[:0], 0, s.Meta.Rows); err != nil {
			return nil, err
		}
		for row, signed := range ids {
			switch id := uint64(signed); {
			case id < first || id >= end:
			case times == nil || times[row] == 0:
				own.live.add(id)
			case times[row] == manifest.CommitOf(own.commits, id): // never visible
			case times[row] <= expired:
				own.discarded = max(own.discarded, times[row])
			default:
				own.deleted = append(own.deleted, deletedRow{id, times[row]})
			}
		}
	}
	slices.SortFunc(own.deleted, func(a, b deletedRow) int { return cmp.Compare(a.id, b.id) })
	return own, nil
}

// deletedAt returns when a row of deleted was deleted.
func (own *ownRows) deletedAt(id uint64) (ts uint64, ok bool) {
	at, ok := slices.BinarySearchFunc(own.deleted, id, func(r deletedRow, id uint64) int { return cmp.Compare(r.id, id) })
	if !ok {
		return 0, false
	}
	return own.deleted[at].ts, true
}

// needs reports whether some reader may see a row.
func (own *ownRows) needs(id uint64) bool {
	if own.live.has(id) {
		return true
	}
	_, deleted := own.deletedAt(id)
	return deleted
}
