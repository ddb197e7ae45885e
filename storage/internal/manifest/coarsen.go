package manifest

import (
	"sort"

	"skein/storage/internal/idlist"
)

// Coarsen returns copies of the members of a run that are one cell each, and the parts of their id map. That map takes about
// 3 bits less for each row, and a search for one id may have to decode a whole member's ids. The caller stores the parts.
func Coarsen(r IDReader, members []*Entry) (coarse []*Entry, parts [][]byte, _ error) {
	old := members[0].Run()
	run := old.WithCommits(old.Commits)
	run.MapBytes, run.recent = 0, new(recentSearches)
	if len(members) == 1 {
		run.mapFirsts = nil
	}
	last := members[len(members)-1].Member
	memberOf := make([]int64, last.firstCell+len(last.cells)) // A cell of a removed member gets a neighbour, which lacks its ids.
	for cell := range memberOf {
		memberOf[cell] = int64(max(sort.Search(len(members), func(m int) bool { return members[m].Member.firstCell > cell })-1, 0))
	}
	var ids, cells []int64
	for part := range run.mapFirsts {
		err := r.WithIDMap(old.ID, part, func(l idlist.List) (err error) {
			if ids, err = l.Append(ids[:0], 0, l.Len()); err == nil {
				cells, err = l.AppendTags(cells[:0])
			}
			return err
		})
		if err != nil {
			return nil, nil, err
		}
		for i, cell := range cells {
			cells[i] = memberOf[min(uint64(cell), uint64(len(memberOf)-1))]
		}
		parts = append(parts, idlist.Encode(ids, cells))
		run.MapBytes += len(parts[part])
	}
	for i, s := range members {
		s = s.InRun(run)
		s.Member.firstCell, s.Member.cells = i, []int{0}
		coarse = append(coarse, s)
	}
	return coarse, parts, nil
}
