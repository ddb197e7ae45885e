package bind

import (
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/parse"
	"skein/sqlstate"
)

// ViewCatalog is a Catalog that has views.
type ViewCatalog interface {
	// Relation returns the table or view with an id, or nil.
	Relation(catalog.TableID) *catalog.Table
}

// viewScope holds the sources of the view whose query is being bound.
type viewScope struct {
	sources []catalog.ViewSource
	// defining says that the view is new. Names then resolve as usual and are recorded.
	defining  bool
	temporary bool // a recorded source is temporary
}

func (v *viewScope) source(offset int) *catalog.ViewSource {
	at := slices.IndexFunc(v.sources, func(s catalog.ViewSource) bool { return s.Offset == offset })
	if at < 0 {
		return nil
	}
	return &v.sources[at]
}

// record adds a relation that a new view names.
func (v *viewScope) record(t *catalog.Table, offset int, aliased bool) {
	if v.source(offset) != nil {
		return
	}
	source := catalog.ViewSource{Offset: offset, Aliased: aliased, Table: t.ID, Schema: t.Schema, Name: t.Name}
	for i, c := range t.Columns {
		source.Columns = append(source.Columns, catalog.ViewColumn{Name: c.Name, ID: t.ColumnID(i)})
	}
	v.sources, v.temporary = append(v.sources, source), v.temporary || t.Temporary != nil
}

// dependOn records that a new view uses columns of a scope.
func (b *exprBinder) dependOn(s *scope, columns ...scopeColumn) {
	if b.view == nil || !b.view.defining {
		return
	}
	for _, r := range s.relations {
		if r.table == nil {
			continue
		}
		source := b.view.source(b.Statement().Offset(r.location))
		for i, c := range r.columns {
			if slices.ContainsFunc(columns, func(used scopeColumn) bool { return used.index == c.index }) {
				source.Columns[i].Type = catalog.TypeName(r.table.Columns[i].Type)
			}
		}
	}
}

// dependOnExpr is dependOn for the columns that e reads. e may be nil.
func (b *exprBinder) dependOnExpr(s *scope, e planner.Expr) {
	if b.view == nil || e == nil {
		return
	}
	ir.Contains(e, func(e planner.Expr) bool {
		if c, ok := e.(*planner.Column); ok {
			b.dependOn(s, scopeColumn{index: c.Index})
		}
		return false
	})
}

// viewQuery binds the text of a view, which sees nothing of the statement around it.
func (b *binder) viewQuery(text string, view *viewScope) (*output, error) {
	statements, err := parse.Parse(text)
	if err != nil {
		return nil, err
	}
	if len(statements) != 1 || statements[0].Tree.GetSelectStmt() == nil {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "the definition of a view must be one query")
	}
	defer b.Enter(statements[0])()
	ctes, frame, outer := b.ctes, b.scalar.frame, b.scalar.view
	defer func() { b.ctes, b.scalar.frame, b.scalar.view = ctes, frame, outer }()
	b.ctes, b.scalar.frame, b.scalar.view = nil, nil, view
	return b.selectStmt(statements[0].Tree.GetSelectStmt(), nil)
}

// expand binds the query of a view that the statement names at a location.
func (b *binder) expand(v *catalog.Table, location int32) (*output, error) {
	out, err := b.viewQuery(v.View.Query, &viewScope{sources: v.View.Sources})
	if cause := (*sqlstate.Error)(nil); errors.As(err, &cause) {
		if cause.Detail == "" {
			cause = cause.WithDetail("The error is in the query of view %s.", v.QualifiedName())
		}
		return nil, cause.At(b.Statement().Position(location))
	}
	if err != nil {
		return nil, err
	}
	if len(out.fields) != len(v.Columns) {
		return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, location, "the query of view %s no longer returns its %d columns", v.QualifiedName(), len(v.Columns))
	}
	return out, nil
}

// relationByID returns a table or view, or nil.
func (b *binder) relationByID(id catalog.TableID) *catalog.Table {
	if views, ok := b.tables.(ViewCatalog); ok {
		return views.Relation(id)
	}
	return nil
}

// resolve finds the relation of a FROM entry. In a stored view it also returns what the
// entry meant when the view was created.
func (b *binder) resolve(r *pgquery.RangeVar) (t *catalog.Table, pinned *catalog.ViewSource, err error) {
	view, offset := b.scalar.view, b.Statement().Offset(r.Location)
	if view == nil || view.defining {
		if t, err = b.table(r); err == nil && view != nil {
			if t.System && (!catalog.ReservedSchema(t.Schema) || t.Temporary != nil) {
				return nil, nil, b.Unsupported(r.Location, "reading a sequence in a view")
			}
			view.record(t, offset, r.Alias != nil)
		}
		return t, nil, err
	}
	switch pinned = view.source(offset); {
	case pinned == nil:
	case pinned.Table == 0:
		t, err = b.tables.Table(b.ctx, pinned.Schema, pinned.Name)
	default:
		t = b.relationByID(pinned.Table)
	}
	if t == nil && err == nil {
		err = b.ErrorAt(sqlstate.UndefinedTable, r.Location, "relation %q was dropped or replaced", r.Relname)
	}
	return t, pinned, err
}

// pin gives a relation the name and the columns that a view's source had. A column that
// has been dropped since, and so is unused, gets a negative index.
func (r *relation) pin(source *catalog.ViewSource) {
	now := r.columns
	r.alias, r.schema, r.columns = source.Name, source.Schema, nil
	for _, c := range source.Columns {
		column := scopeColumn{index: -1}
		if at := c.Ordinal(r.table); at >= 0 {
			column = now[at]
		}
		column.name = c.Name
		r.columns = append(r.columns, column)
	}
}

// trim removes the dropped columns of a pinned relation, after an alias list has counted
// them. It renumbers the primary key, which GROUP BY consults.
func (r *relation) trim() {
	r.columns = slices.DeleteFunc(r.columns, func(c scopeColumn) bool { return c.index < 0 })
	t := *r.table
	t.Columns, t.PrimaryKey = nil, nil
	for i, c := range r.columns {
		t.Columns = append(t.Columns, r.table.Columns[c.index])
		if slices.Contains(r.table.PrimaryKey, c.index) {
			t.PrimaryKey = append(t.PrimaryKey, i)
		}
	}
	if len(t.PrimaryKey) < len(r.table.PrimaryKey) {
		t.PrimaryKey = nil
	}
	r.table = &t
}
