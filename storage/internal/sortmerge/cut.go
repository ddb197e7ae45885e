package sortmerge

import (
	"slices"
	"sort"
)

// Cut divides sorted rows into members of up to most rows. A time window with least rows or more shares no member with
// another. Smaller ones do, so that scattered times cannot make countless members.
func Cut(rows []Row, least, most int) (members [][]Row) {
	start := 0
	for from := 0; from < len(rows); {
		n := sort.Search(len(rows)-from, func(i int) bool { return rows[from+i].Window > rows[from].Window })
		if n >= least || from-start >= least {
			members, start = slices.AppendSeq(members, slices.Chunk(rows[start:from], most)), from
		}
		from += n
	}
	return slices.AppendSeq(members, slices.Chunk(rows[start:], most))
}
