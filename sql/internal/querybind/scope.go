package querybind

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// ScopeColumn is a column that expressions can name: ordinal index of the
// input they are over.
type ScopeColumn struct {
	Name  string
	Index int
	Type  arrow.DataType
	Null  bool
}

// Relation is one named entry of FROM.
type Relation struct {
	Alias    string
	Schema   string // of a table without an alias, "" otherwise
	Columns  []ScopeColumn
	Location int32
	table    *catalog.Table // nil if it is not a table
	// scalar says that the entry is a function whose row is its one value.
	scalar bool
	// nullExtended says that an outer join may fill the columns with NULLs.
	nullExtended bool
}

// Scope is what names mean in one SELECT: its relations, and the columns as
// `*` lists them, where a column joined by USING stands once.
type Scope struct {
	Relations []*Relation
	Columns   []ScopeColumn
}

func shifted(columns []ScopeColumn, by int) []ScopeColumn {
	out := append([]ScopeColumn(nil), columns...)
	for i := range out {
		out[i].Index += by
	}
	return out
}

// Column returns the expression that reads a column.
func (b *ExprBinder) Column(c ScopeColumn, location int32) planner.Expr {
	return b.At(&planner.Column{Index: c.Index, Name: c.Name, DataType: c.Type, Null: c.Null}, location)
}

// find returns the columns of a name, without those that are the same column.
func find(columns []ScopeColumn, name string) []ScopeColumn {
	var out []ScopeColumn
	for _, c := range columns {
		if c.Name == name {
			out = append(out, c)
		}
	}
	return out
}

// columnRef resolves a possibly qualified column name.
func (b *ExprBinder) columnRef(ref *pgquery.ColumnRef, s *Scope) (planner.Expr, error) {
	for _, f := range ref.Fields {
		if f.GetString_() == nil {
			return nil, b.Unsupported(ref.Location, "* as a value")
		}
	}
	found, err := b.ownColumn(ref, s)
	b.dependOnExpr(s, found)
	if err == nil || b.frame == nil {
		return found, err
	}
	switch sqlstate.CodeOf(err) {
	case sqlstate.UndefinedColumn, sqlstate.UndefinedTable:
	default:
		return nil, err
	}
	outer, known, outerErr := b.outerColumn(ref)
	switch {
	case outerErr == nil && outer != nil:
		return outer, nil
	case known:
		return nil, outerErr
	}
	return nil, err
}

// ownColumn resolves a column name within one query.
func (b *ExprBinder) ownColumn(ref *pgquery.ColumnRef, s *Scope) (planner.Expr, error) {
	parts := syntax.Strings(ref.Fields)
	if len(parts) == 1 {
		name, err := b.spelling(parts, ref.Location, s.Columns)
		if err != nil {
			return nil, err
		}
		return b.plainColumn(name, s, ref.Location)
	}
	r, err := b.relation(parts[:len(parts)-1], s, ref.Location)
	if err != nil {
		return nil, err
	}
	name, err := b.spelling(parts, ref.Location, r.Columns)
	if err != nil {
		return nil, err
	}
	switch matches := find(r.Columns, name); len(matches) {
	case 1:
		return b.Column(matches[0], ref.Location), nil
	case 0:
		return nil, b.NoColumn(r.Alias+"."+name, name, r.Columns, ref.Location)
	}
	return nil, b.ErrorAt(sqlstate.AmbiguousColumn, ref.Location, "the column reference %q is ambiguous", r.Alias+"."+name)
}

func (b *ExprBinder) plainColumn(name string, s *Scope, location int32) (planner.Expr, error) {
	switch matches := find(s.Columns, name); len(matches) {
	case 1:
		return b.Column(matches[0], location), nil
	case 0:
	default:
		return nil, b.ErrorAt(sqlstate.AmbiguousColumn, location, "the column reference %q is ambiguous", name).
			WithHint("Qualify it with the name of its table.")
	}
	return nil, b.NoColumn(name, name, s.Columns, location)
}

// NoColumn returns the error for an unknown column. Its hint names a similar one of columns.
func (b *ExprBinder) NoColumn(shown, name string, columns []ScopeColumn, location int32) error {
	err := b.ErrorAt(sqlstate.UndefinedColumn, location, "column %q does not exist", shown)
	if near := syntax.Suggest(name, NamesOf(columns)); near != "" {
		err = err.WithHint("Perhaps you meant %q.", near)
	}
	return err
}

// relation finds the FROM entry that [schema.]alias names.
func (b *ExprBinder) relation(parts []string, s *Scope, location int32) (*Relation, error) {
	if len(parts) > 2 {
		return nil, b.Unsupported(location, "a column of another database")
	}
	alias := parts[len(parts)-1]
	names := make([]string, 0, len(s.Relations))
	var found *Relation
	for _, r := range s.Relations {
		names = append(names, r.Alias)
		if r.Alias != alias || (len(parts) == 2 && !r.in(parts[0])) {
			continue
		}
		if found != nil {
			return nil, b.ErrorAt(sqlstate.AmbiguousAlias, location, "table reference %q is ambiguous", alias).
				WithHint("Qualify it with the schema, or give the tables aliases.")
		}
		found = r
	}
	if found != nil {
		return found, nil
	}
	err := b.ErrorAt(sqlstate.UndefinedTable, location, "there is no FROM entry for table %q", strings.Join(parts, "."))
	if near := syntax.Suggest(alias, names); near != "" {
		err = err.WithHint("Perhaps you meant %q.", near)
	}
	return nil, err
}

// in reports whether the relation is a table of a schema.
func (r *Relation) in(schema string) bool {
	return r.Schema == schema || (schema == TempSchema && strings.HasPrefix(r.Schema, catalog.TempSchemaPrefix))
}

// star expands * or alias.* into columns.
func (b *ExprBinder) star(ref *pgquery.ColumnRef, s *Scope) ([]ScopeColumn, error) {
	qualifier := syntax.Strings(ref.Fields[:len(ref.Fields)-1])
	if len(qualifier) == 0 {
		if len(s.Relations) == 0 {
			return nil, b.ErrorAt(sqlstate.SyntaxError, ref.Location, "SELECT * without FROM has no columns")
		}
		b.dependOn(s, s.Columns...)
		return s.Columns, nil
	}
	r, err := b.relation(qualifier, s, ref.Location)
	if err != nil {
		return nil, err
	}
	b.dependOn(s, r.Columns...)
	return r.Columns, nil
}

// starTargets expands a star in a select list. alias.* may name a table of an outer query.
func (b *ExprBinder) starTargets(ref *pgquery.ColumnRef, s *Scope) ([]Target, error) {
	columns, err := b.star(ref, s)
	if f := b.frame; err != nil && sqlstate.CodeOf(err) == sqlstate.UndefinedTable && f != nil && f.context != nil {
		b.frame = f.outer
		outer, outerErr := b.starTargets(ref, f.context.Scope)
		b.frame = f
		if outerErr != nil {
			return nil, err
		}
		for i, t := range outer {
			outer[i].Expr = b.At(f.refs.Ref(t.Expr, t.Name), ref.Location)
		}
		return outer, nil
	}
	targets := make([]Target, len(columns))
	for i, c := range columns {
		targets[i] = Target{b.Column(c, ref.Location), c.Name}
	}
	return targets, err
}

// isStar reports whether a column reference ends in *.
func isStar(n *pgquery.Node) (*pgquery.ColumnRef, bool) {
	ref := n.GetColumnRef()
	if ref == nil || len(ref.Fields) == 0 {
		return nil, false
	}
	return ref, ref.Fields[len(ref.Fields)-1].GetAStar() != nil
}

// TableRelation is a table as a FROM entry, with the projection of all its
// columns.
func TableRelation(t *catalog.Table, location int32) (*Relation, []int) {
	rel := &Relation{Alias: t.Name, Schema: t.Schema, Location: location}
	projection := make([]int, len(t.Columns), len(t.Columns)+2)
	for i, c := range t.Columns {
		projection[i] = i
		rel.Columns = append(rel.Columns, ScopeColumn{c.Name, i, c.Type, c.Nullable})
	}
	return rel, projection
}

// TempSchema is what a session calls the schema of its temporary tables.
const TempSchema = "pg_temp"
