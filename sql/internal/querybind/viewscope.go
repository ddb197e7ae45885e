package querybind

import (
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/inline"
)

// ViewScope holds the sources of the view or function whose query is being bound.
type ViewScope struct {
	Sources []catalog.ViewSource
	Objects []catalog.ObjectUse
	Lakes   []catalog.LakeSource
	// View is the stored view, whose owner reads the sources, or nil.
	View *catalog.Table
	// Defining says that the view is new. Names then resolve as usual and are recorded.
	Defining  bool
	Temporary bool // a recorded source is temporary
	// Policy says that the query is the condition of a new policy.
	Policy bool
	// RowColumns are the offsets of the names that mean columns of the first recorded source.
	RowColumns []int

	// calledByClient marks the body of a function that the statement itself calls, directly or through other functions.
	calledByClient bool

	// late says that each use resolves the names, as those of a new view are. Nothing keeps what the scope records.
	late bool

	// trusted has the roles whose objects an unresolved view and its macros may use. It is nil for any other query.
	trusted []string

	// release05 says that the view is from that release, although it does not record that.
	release05 bool

	rebinding bool         // the constants of enum types are recorded again
	call      *inline.Call // whose body the query is, or nil
	lake      lakeColumns
}

func (v *ViewScope) kind() string {
	if v.call != nil {
		return "function"
	}
	return "view"
}

func (v *ViewScope) source(offset int) *catalog.ViewSource {
	at := slices.IndexFunc(v.Sources, func(s catalog.ViewSource) bool { return s.Offset == offset })
	if at < 0 {
		return nil
	}
	return &v.Sources[at]
}

// record adds a relation that a new view names.
func (v *ViewScope) record(t *catalog.Table, offset int, aliased bool) {
	if v.source(offset) != nil {
		return
	}
	source := catalog.ViewSource{Offset: offset, Aliased: aliased, Table: t.ID, Schema: t.Schema, Name: t.Name}
	for i, c := range t.Columns {
		source.Columns = append(source.Columns, catalog.ViewColumn{Name: c.Name, ID: t.ColumnID(i)})
	}
	v.Sources, v.Temporary = append(v.Sources, source), v.Temporary || t.Temporary != nil
}

// dependOn records that a new view uses columns of a scope.
func (b *Resolver) dependOn(s *Scope, columns ...ScopeColumn) {
	if b.view == nil || !b.view.Defining {
		return
	}
	for _, r := range s.Relations {
		if r.table == nil {
			continue
		}
		source := b.view.source(b.Statement().Offset(r.Location))
		for i, c := range r.Columns {
			if slices.ContainsFunc(columns, func(used ScopeColumn) bool { return used.Index == c.Index }) {
				source.Columns[i].Type = catalog.TypeName(r.table.Columns[i].Type)
			}
		}
	}
}

// dependOnExpr is dependOn for the columns that e reads. e may be nil.
func (b *Resolver) dependOnExpr(s *Scope, e planner.Expr) {
	if b.view == nil || e == nil {
		return
	}
	planner.ContainsExpr(e, func(e planner.Expr) bool {
		if c, ok := e.(*planner.Column); ok {
			b.dependOn(s, ScopeColumn{Index: c.Index})
		}
		return false
	})
}

// pin gives a relation the name and the columns that it had when a view was created. A column that has since been
// dropped, which the view therefore cannot use, gets a negative index.
func (r *Relation) pin(source *catalog.ViewSource) {
	now := r.Columns
	r.Alias, r.Schema, r.Columns = source.Name, source.Schema, nil
	for _, c := range source.Columns {
		column := ScopeColumn{Index: -1}
		if at := c.Ordinal(r.table); at >= 0 {
			column = now[at]
		}
		column.Name = c.Name
		r.Columns = append(r.Columns, column)
	}
}

// trim removes the dropped columns of a pinned relation, after an alias list has counted
// them. It renumbers the primary key, which GROUP BY consults.
func (r *Relation) trim() {
	r.Columns = slices.DeleteFunc(r.Columns, func(c ScopeColumn) bool { return c.Index < 0 })
	t := *r.table
	t.Columns, t.PrimaryKey = nil, nil
	for i, c := range r.Columns {
		t.Columns = append(t.Columns, r.table.Columns[c.Index])
		if slices.Contains(r.table.PrimaryKey, c.Index) {
			t.PrimaryKey = append(t.PrimaryKey, i)
		}
	}
	if len(t.PrimaryKey) < len(r.table.PrimaryKey) {
		t.PrimaryKey = nil
	}
	r.table = &t
}

func (v *ViewScope) use(use catalog.ObjectUse) {
	if at, known := slices.BinarySearchFunc(v.Objects, use, func(a, b catalog.ObjectUse) int { return a.Offset - b.Offset }); !known {
		v.Objects = slices.Insert(v.Objects, at, use)
	}
}

// noteRowColumn records that the name at a location means a column of a scope, if that scope is the table of a new policy.
func noteRowColumn(b *Resolver, s *Scope, location int32) {
	v := b.view
	if v == nil || !v.Defining || len(v.Sources) == 0 {
		return
	}
	isFirst := func(r *Relation) bool {
		return r.table != nil && b.Statement().Offset(r.Location) == v.Sources[0].Offset
	}
	if slices.ContainsFunc(s.Relations, isFirst) {
		v.RowColumns = append(v.RowColumns, b.Statement().Offset(location))
	}
}
