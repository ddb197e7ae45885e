package tablewrite

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
)

// TabletIndex finds the tablets of a table by id. It searches for the first few, and then builds a map.
type TabletIndex struct {
	Table    *catalog.Table
	searches int
	ordinals map[catalog.TabletID]int
}

// Ordinal returns a tablet's place in the table's layout, or -1.
func (x *TabletIndex) Ordinal(id catalog.TabletID) int {
	const mostSearches = 32
	x.searches++
	if x.searches <= mostSearches {
		return slices.IndexFunc(x.Table.Tablets, func(t catalog.Tablet) bool { return t.ID == id })
	}
	if x.ordinals == nil {
		x.ordinals = make(map[catalog.TabletID]int, len(x.Table.Tablets))
		for i := range x.Table.Tablets {
			x.ordinals[x.Table.Tablets[i].ID] = i
		}
	}
	if at, ok := x.ordinals[id]; ok {
		return at
	}
	return -1
}

// route returns the parts that get rows of a batch. If there are several, each has its selection.
func (l *layout) route(b *columnar.Batch) (parts []*writePart, err error) {
	if len(l.parts) == 1 {
		return []*writePart{l.part(0)}, nil
	}
	l.ordinals, err = l.router.Route(b.Cols, b.Len, l.ordinals[:0])
	if err != nil {
		return nil, fmt.Errorf("routing rows of table %s: %w", l.table.QualifiedName(), err)
	}
	return l.selectRows(b), nil
}

// selectRows is route for rows whose tablets are in l.ordinals. It is a counting sort, so all
// selections share the memory of one.
func (l *layout) selectRows(b *columnar.Batch) (parts []*writePart) {
	ordinals := l.ordinals[:b.Len]
	row := func(i int) int32 {
		if b.Sel != nil {
			return b.Sel[i]
		}
		return int32(i)
	}
	next := slices.Grow(l.counts[:0], len(l.parts))[:len(l.parts)]
	clear(next)
	for i := range b.Rows() {
		next[ordinals[row(i)]]++
	}
	routed, at := slices.Grow(l.routed[:0], b.Rows())[:b.Rows()], int32(0)
	for ordinal, count := range next {
		if count > 0 {
			p := l.part(ordinal)
			p.sel, parts = routed[at:at+count], append(parts, p)
			next[ordinal], at = at, at+count
		}
	}
	for i := range b.Rows() {
		to := &next[ordinals[row(i)]]
		routed[*to] = row(i)
		*to++
	}
	l.counts, l.routed = next, routed
	return parts
}

// routerOf returns nil for a keyless table, whose rows the writer places itself, and for a table with one tablet.
func routerOf(table *catalog.Table) (*catalog.Router, error) {
	if table.Keyless() || len(table.Tablets) == 1 {
		return nil, nil
	}
	return catalog.NewRouter(table)
}
