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
	if x.searches++; x.searches <= mostSearches {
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

func (w *Writer) ordinalOf(id catalog.TabletID) int {
	if w.index.Table != w.table {
		w.index = TabletIndex{Table: w.table}
	}
	return w.index.Ordinal(id)
}

// part is the part of a tablet, by its place in the table's layout.
func (w *Writer) part(ordinal int) *writePart {
	if w.parts[ordinal] == nil {
		w.parts[ordinal] = &writePart{tablet: w.table.Tablets[ordinal].ID}
	}
	return w.parts[ordinal]
}

// partsWith returns the parts that meet a condition.
func (w *Writer) partsWith(condition func(*writePart) bool) (parts []*writePart) {
	for _, p := range w.parts {
		if p != nil && condition(p) {
			parts = append(parts, p)
		}
	}
	return parts
}

// route returns the parts that get rows of a batch. If there are several, each has its selection.
func (w *Writer) route(b *columnar.Batch) (parts []*writePart, err error) {
	if len(w.parts) == 1 {
		return []*writePart{w.part(0)}, nil
	}
	if w.ordinals, err = w.router.Route(b.Cols, b.Len, w.ordinals[:0]); err != nil {
		return nil, fmt.Errorf("routing rows of table %s: %w", w.table.QualifiedName(), err)
	}
	return w.selectRows(b), nil
}

// selectRows is route for rows whose tablets are in w.ordinals. It is a counting sort, so all
// selections share the memory of one.
func (w *Writer) selectRows(b *columnar.Batch) (parts []*writePart) {
	ordinals := w.ordinals[:b.Len]
	row := func(i int) int32 {
		if b.Sel != nil {
			return b.Sel[i]
		}
		return int32(i)
	}
	next := slices.Grow(w.counts[:0], len(w.parts))[:len(w.parts)]
	clear(next)
	for i := range b.Rows() {
		next[ordinals[row(i)]]++
	}
	routed, at := slices.Grow(w.routed[:0], b.Rows())[:b.Rows()], int32(0)
	for ordinal, count := range next {
		if count > 0 {
			p := w.part(ordinal)
			p.sel, parts = routed[at:at+count], append(parts, p)
			next[ordinal], at = at, at+count
		}
	}
	for i := range b.Rows() {
		to := &next[ordinals[row(i)]]
		routed[*to] = row(i)
		*to++
	}
	w.counts, w.routed = next, routed
	return parts
}
