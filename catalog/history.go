package catalog

import (
	"cmp"
	"slices"
)

// History records the earlier definitions of one table id. It is immutable. A nil History means that the table has not
// changed since Table.Defined, except for added columns.
type History struct {
	// Lineage links a table to the tables that it has replaced or was rewritten from. It is the id of the first table
	// of that chain, and 0 in the first table itself.
	Lineage TableID `json:"lineage,omitempty"`
	// Since is the commit timestamp of the present definition, unless Table.Defined is later.
	Since uint64 `json:"since,omitempty"`
	// Former has the earlier definitions, oldest first. A period in which the table was dropped has no entry.
	Former []FormerDefinition `json:"former,omitempty"`
}

// FormerDefinition is the name and the columns that a table had between the commit timestamps From (inclusive) and
// Until (exclusive). A column exists only from its Added timestamp on.
type FormerDefinition struct {
	From    uint64   `json:"from"`
	Until   uint64   `json:"until"`
	Schema  string   `json:"schema"`
	Name    string   `json:"name"`
	Columns []Column `json:"columns"`
}

// DroppedColumn is a column that only former definitions have.
type DroppedColumn struct {
	// Column has its ID set.
	Column Column
	// Dropped is the commit timestamp of the drop. Only reads below it need the column.
	Dropped uint64
}

// OrEmpty returns a copy that shares the former definitions.
func (h *History) OrEmpty() History {
	if h == nil {
		return History{}
	}
	return *h
}

// LineageOf returns the lineage of t. h must be the history of t.
func (h *History) LineageOf(t *Table) TableID { return cmp.Or(h.OrEmpty().Lineage, t.ID) }

// Present returns the current definition of t as a FormerDefinition that ends at until.
func (h *History) Present(t *Table, until uint64) FormerDefinition {
	return FormerDefinition{From: max(h.OrEmpty().Since, t.Defined), Until: until, Schema: t.Schema, Name: t.Name, Columns: t.Columns}
}

// Oldest returns the timestamp from which the definitions of t are known. Every discarded definition ended at or before
// it.
func (h *History) Oldest(t *Table) uint64 {
	if former := h.OrEmpty().Former; len(former) > 0 {
		return former[0].From
	}
	return h.Present(t, 0).From
}

// Superseded returns the history of t after its present definition has ended at a timestamp.
func (h *History) Superseded(t *Table, at uint64) *History {
	next := h.OrEmpty()
	if present := h.Present(t, at); present.From < at {
		next.Former = append(slices.Clip(next.Former), present)
	}
	next.Since = at
	return &next
}

// After returns the history without the definitions that had ended by a timestamp. It returns h
// if there are none.
func (h *History) After(at uint64) *History {
	next := h.OrEmpty()
	if len(next.Former) == 0 || next.Former[0].Until > at {
		return h
	}
	next.Former = slices.DeleteFunc(slices.Clone(next.Former), func(d FormerDefinition) bool { return d.Until <= at })
	return &next
}

// DroppedColumns returns the columns of former definitions that t lacks.
func (h *History) DroppedColumns(t *Table) (dropped []DroppedColumn) {
	former := h.OrEmpty().Former
	if len(former) == 0 {
		return nil
	}
	seen := make(map[int]bool, len(t.Columns))
	for i := range t.Columns {
		seen[t.ColumnID(i)] = true
	}
	for _, d := range slices.Backward(former) {
		for i, c := range d.Columns {
			c.ID = cmp.Or(c.ID, i+1)
			if !seen[c.ID] {
				seen[c.ID], dropped = true, append(dropped, DroppedColumn{Column: c, Dropped: d.Until})
			}
		}
	}
	return dropped
}

// Over returns a stored table with the name and the columns that it had at a timestamp within d. The result has no
// checks, indexes, foreign keys or TTL, because historical rows may violate the current ones.
func (d FormerDefinition) Over(stored *Table, at uint64) *Table {
	t := *stored
	t.Schema, t.Name, t.Defined = d.Schema, d.Name, d.From
	t.Columns = slices.DeleteFunc(slices.Clone(d.Columns), func(c Column) bool { return c.Added > at })
	t.PrimaryKey, t.Partitioning.Columns = t.SameColumns(stored, stored.PrimaryKey), t.SameColumns(stored, stored.Partitioning.Columns)
	t.Checks, t.Indexes, t.ForeignKeys, t.TTL, t.Lock = nil, nil, nil, nil, nil
	t.SortKey = t.FitSortKey(stored.SortKey)
	return &t
}
