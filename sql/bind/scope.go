package bind

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// scopeColumn is a column that expressions can name: ordinal index of the
// input they are over.
type scopeColumn struct {
	name  string
	index int
	dt    arrow.DataType
	null  bool
}

// relation is one named entry of FROM.
type relation struct {
	alias    string
	schema   string // of a table without an alias, "" otherwise
	columns  []scopeColumn
	location int32
	table    *catalog.Table // nil if it is not a table
	// scalar says that the entry is a function whose row is its one value.
	scalar bool
	// nullExtended says that an outer join may fill the columns with NULLs.
	nullExtended bool
}

// scope is what names mean in one SELECT: its relations, and the columns as
// `*` lists them, where a column joined by USING stands once.
type scope struct {
	relations []*relation
	columns   []scopeColumn
}

func shifted(columns []scopeColumn, by int) []scopeColumn {
	out := append([]scopeColumn(nil), columns...)
	for i := range out {
		out[i].index += by
	}
	return out
}

func (b *exprBinder) column(c scopeColumn, location int32) planner.Expr {
	return b.At(&planner.Column{Index: c.index, Name: c.name, DataType: c.dt, Null: c.null}, location)
}

// find returns the columns of a name, without those that are the same column.
func find(columns []scopeColumn, name string) []scopeColumn {
	var out []scopeColumn
	for _, c := range columns {
		if c.name == name {
			out = append(out, c)
		}
	}
	return out
}

// columnRef resolves a possibly qualified column name.
func (b *exprBinder) columnRef(ref *pgquery.ColumnRef, s *scope) (planner.Expr, error) {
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
func (b *exprBinder) ownColumn(ref *pgquery.ColumnRef, s *scope) (planner.Expr, error) {
	parts := syntax.Strings(ref.Fields)
	if len(parts) == 1 {
		name, err := b.spelling(parts, ref.Location, s.columns)
		if err != nil {
			return nil, err
		}
		return b.plainColumn(name, s, ref.Location)
	}
	r, err := b.relation(parts[:len(parts)-1], s, ref.Location)
	if err != nil {
		return nil, err
	}
	name, err := b.spelling(parts, ref.Location, r.columns)
	if err != nil {
		return nil, err
	}
	switch matches := find(r.columns, name); len(matches) {
	case 1:
		return b.column(matches[0], ref.Location), nil
	case 0:
		return nil, b.noColumn(r.alias+"."+name, name, r.columns, ref.Location)
	}
	return nil, b.ErrorAt(sqlstate.AmbiguousColumn, ref.Location, "the column reference %q is ambiguous", r.alias+"."+name)
}

func (b *exprBinder) plainColumn(name string, s *scope, location int32) (planner.Expr, error) {
	switch matches := find(s.columns, name); len(matches) {
	case 1:
		return b.column(matches[0], location), nil
	case 0:
	default:
		return nil, b.ErrorAt(sqlstate.AmbiguousColumn, location, "the column reference %q is ambiguous", name).
			WithHint("Qualify it with the name of its table.")
	}
	return nil, b.noColumn(name, name, s.columns, location)
}

func (b *exprBinder) noColumn(shown, name string, columns []scopeColumn, location int32) error {
	err := b.ErrorAt(sqlstate.UndefinedColumn, location, "column %q does not exist", shown)
	if near := syntax.Suggest(name, namesOf(columns)); near != "" {
		err = err.WithHint("Perhaps you meant %q.", near)
	}
	return err
}

// relation finds the FROM entry that [schema.]alias names.
func (b *exprBinder) relation(parts []string, s *scope, location int32) (*relation, error) {
	if len(parts) > 2 {
		return nil, b.Unsupported(location, "a column of another database")
	}
	alias := parts[len(parts)-1]
	names := make([]string, 0, len(s.relations))
	var found *relation
	for _, r := range s.relations {
		names = append(names, r.alias)
		if r.alias != alias || (len(parts) == 2 && !r.in(parts[0])) {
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
func (r *relation) in(schema string) bool {
	return r.schema == schema || (schema == tempSchema && strings.HasPrefix(r.schema, catalog.TempSchemaPrefix))
}

// star expands * or alias.* into columns.
func (b *exprBinder) star(ref *pgquery.ColumnRef, s *scope) ([]scopeColumn, error) {
	qualifier := syntax.Strings(ref.Fields[:len(ref.Fields)-1])
	if len(qualifier) == 0 {
		if len(s.relations) == 0 {
			return nil, b.ErrorAt(sqlstate.SyntaxError, ref.Location, "SELECT * without FROM has no columns")
		}
		b.dependOn(s, s.columns...)
		return s.columns, nil
	}
	r, err := b.relation(qualifier, s, ref.Location)
	if err != nil {
		return nil, err
	}
	b.dependOn(s, r.columns...)
	return r.columns, nil
}

// starTargets expands a star in a select list. alias.* may name a table of an outer query.
func (b *exprBinder) starTargets(ref *pgquery.ColumnRef, s *scope) ([]target, error) {
	columns, err := b.star(ref, s)
	if f := b.frame; err != nil && sqlstate.CodeOf(err) == sqlstate.UndefinedTable && f != nil && f.context != nil {
		b.frame = f.outer
		outer, outerErr := b.starTargets(ref, f.context.scope)
		b.frame = f
		if outerErr != nil {
			return nil, err
		}
		for i, t := range outer {
			outer[i].expr = b.At(f.refs.Ref(t.expr, t.name), ref.Location)
		}
		return outer, nil
	}
	targets := make([]target, len(columns))
	for i, c := range columns {
		targets[i] = target{b.column(c, ref.Location), c.name}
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
