package mirror

import (
	"slices"

	"github.com/jackc/pglogrepl"
)

// alteration says how a column may differ in older tuples.
type alteration uint8

const (
	renamed alteration = 1 << iota // The column may have any name.
	added                          // The column may be missing, together with all later columns.
	removed                        // The dropped column may still be present.
)

// ignored stands for a value of a dropped column.
const ignored = -1

// aligner matches the columns of a Relation message, which has their names but not their attnums, with the table's
// columns.
type aligner struct {
	table   *table
	part    *part
	altered map[int]alteration
	sent    []*pglogrepl.RelationMessageColumn
	known   map[[2]int][][]int
}

// align returns the index in the table's columns of each value of a tuple, or ignored. The transaction commits at a position.
// It returns false unless all earlier definitions that the catalog allows agree on that.
func (t *table) align(message *pglogrepl.RelationMessage, position pglogrepl.LSN) ([]int, bool) {
	a := aligner{table: t, part: t.part(message.RelationID), sent: message.Columns, known: map[[2]int][][]int{}}
	if position < t.Settled {
		a.altered = a.part.Altered
	}
	found := a.from(0, 0)
	if len(found) != 1 {
		return nil, false
	}
	for i, at := range found[0] {
		if at != ignored && !sameText(t.Columns[at].Type, a.sent[i].DataType) {
			return nil, false
		}
	}
	return found[0], true
}

// from returns up to two different ways to assign the values from one index on to the part's columns from another.
func (a *aligner) from(slot, value int) (ways [][]int) {
	if slot == len(a.part.Layout) || value == len(a.sent) && a.altered[slot]&added != 0 {
		if value == len(a.sent) {
			return [][]int{{}}
		}
		return nil
	}
	if ways, ok := a.known[[2]int{slot, value}]; ok {
		return ways
	}
	name, altered := a.part.Layout[slot], a.altered[slot] != 0
	if name == "" || !a.part.sends(name) {
		ways = slices.Clone(a.from(slot+1, value))
	}
	if value < len(a.sent) && a.part.sends(name) && (altered || name == a.sent[value].Name) {
		for _, rest := range a.from(slot+1, value+1) {
			way := append([]int{a.table.column(name)}, rest...)
			if len(ways) == 0 || len(ways) == 1 && !slices.Equal(ways[0], way) {
				ways = append(ways, way)
			}
		}
	}
	a.known[[2]int{slot, value}] = ways
	return ways
}
