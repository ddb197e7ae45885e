package system

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/valueset"
	"skein/sqlstate"
)

// Scan is one read of a system table or a sequence. The descriptor, and not State.PostgreSQL, decides which
// protocol's columns and values the rows have.
type Scan struct {
	table  *catalog.Table
	state  State
	layout *layout
	fill   func(*State, *rows) // nil if there is no row to read
	wanted map[string]*valueset.Set
}

// NewScan returns a scan of all rows.
func NewScan(t *catalog.Table, state *State) (*Scan, error) {
	scan := &Scan{table: t, state: *state, fill: fills[t.Schema][t.Name]}
	s := &scan.state
	s.PostgreSQL, s.index, s.only = hasPostgresLayout(t), nil, selection{system: true}
	scan.layout = layoutOf(s.PostgreSQL, tableName{t.Schema, t.Name})
	if q := s.Meta.SequenceNamed(t.Schema, t.Name); q != nil {
		scan.layout, scan.fill = sequenceLayout, func(_ *State, r *rows) { r.row().set("last_value", q.Last).set("is_called", q.Called) }
	}
	if scan.layout == nil {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "there is no system table %s", t.QualifiedName())
	}
	listing := isDuckDBListing(tableName{t.Schema, t.Name})
	if t.Schema != Schema || listing { // The tables of schema skein are for operators, and show all sessions' tables.
		s.hideTemporary()
	}
	s.hideForbidden(t.Schema == informationSchema || listing)
	return scan, nil
}

// LooksUp reports whether a restriction of a column makes a scan cheaper. Such a column has no NULL.
func LooksUp(t *catalog.Table, column int) bool {
	_, ok := lookupColumns[tableName{t.Schema, t.Name}][t.Columns[column].Name]
	return ok
}

// Restrict lets the scan skip the rows whose value in a column is not in a set. A NULL is in no set. The scan may
// still return some of those rows.
func (s *Scan) Restrict(column int, values *valueset.Set) {
	name := s.table.Columns[column].Name
	kind, indexed := lookupColumns[tableName{s.table.Schema, s.table.Name}][name]
	if values.Empty() {
		s.fill = nil
	}
	if values == nil || !indexed || s.fill == nil {
		return
	}
	if s.wanted == nil {
		s.wanted = map[string]*valueset.Set{}
	}
	s.wanted[name] = smaller(s.wanted[name], values)
	only := &s.state.only
	if kind == byOID || kind == bySchema {
		only.schemas = smaller(only.schemas, values)
	}
	if c := selectorMakers[kind](indexOf(&s.state), values); c != nil {
		only.restrict(c)
	}
}

var selectorMakers = map[keyKind]func(*catalogIndex, *valueset.Set) *selector{
	byOID: oidSelector, byName: nameSelector, bySchema: schemaSelector, byReference: referenceSelector,
}

func smaller(a, b *valueset.Set) *valueset.Set {
	if a == nil || len(a.Patterns) > 0 || len(b.Patterns) == 0 && len(b.Numbers)+len(b.Texts) < len(a.Numbers)+len(a.Texts) {
		return b
	}
	return a
}

// Within reports whether the scan visits at most about so many objects. Its own cost is bounded by the limit.
func (s *Scan) Within(limit int) bool {
	const unindexed = 16 // Most such tables are small.
	meta, only := s.state.Meta, &s.state.only
	switch name := (tableName{s.table.Schema, s.table.Name}); {
	case s.fill == nil:
		return true
	case lookupColumns[name] == nil:
		return unindexed <= limit
	case listsSchemas(name):
		return unindexed+len(meta.Schemas) <= limit || slices.ContainsFunc(only.selectors, func(c *selector) bool { return len(c.keys) <= limit })
	}
	return slices.ContainsFunc(only.selectors, func(c *selector) bool {
		_, ok := c.within(indexOf(&s.state), limit)
		return ok
	}) || len(layouts().names)+len(meta.Tables)+len(meta.Views)+len(meta.Sequences) <= limit/wholeScanPenalty
}

// wholeScanPenalty puts a whole scan after any restricted one, whose rows may restrict it too.
const wholeScanPenalty = 8

// Read returns some columns of the rows, in physical types.
func (s *Scan) Read(projection []int) (*columnar.Batch, error) {
	r := newRows(s.layout, s.state.PostgreSQL, projection)
	r.xmin = newStamper(&s.state, s.table, r)
	r.wanted = s.wanted
	if s.fill != nil {
		s.fill(&s.state, r)
	}
	batch, err := r.batch()
	if r.refusal != nil {
		return nil, r.refusal
	}
	if err != nil {
		return nil, sqlstate.New(sqlstate.InternalError, "reading %s: %w", s.table.QualifiedName(), err)
	}
	return batch, nil
}

// Read returns all rows and columns of a Scan.
func Read(t *catalog.Table, state *State) (*columnar.Batch, error) {
	scan, err := NewScan(t, state)
	if err != nil {
		return nil, err
	}
	return scan.Read(scan.layout.allColumns())
}
