package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// ColumnResolver resolves column names in a Scope, and then in the scopes of the outer queries. A column of an outer
// query becomes an argument of each subquery in between.
type ColumnResolver struct {
	*syntax.Reporter
	names *Resolver
	types *typecheck.Checker
	frame *frame // of the subquery that is being bound; nil outside
	// groupingSets has the scopes of the SELECTs with grouping sets whose WHERE is bound.
	groupingSets map[*Scope]*setOperands
}

// Column returns the expression that reads a column. It checks SELECT on the column, unless the column is Unguarded.
func (b *ColumnResolver) Column(c ScopeColumn, location int32) planner.Expr {
	e := b.candidate(c, location)
	b.names.read(e)
	return e
}

// candidate is like Column for a column that the statement may still omit, and checks no privilege. Pass the result to
// Resolver.read if the column is used.
func (b *ColumnResolver) candidate(c ScopeColumn, location int32) planner.Expr {
	if c.conversion != nil { // The join has read the column, and so has checked the privilege.
		return b.types.Traits.Set(b.At(c.converted(), location), c.conversion.traits)
	}
	switch c.Type {
	case pgtypes.TableOID:
		c.Type = pgtypes.OID
	case pgtypes.XMin:
		c.Type = pgtypes.XID
	}
	e := b.At(&planner.Column{Index: c.Index, Name: c.Name, DataType: c.Type, Null: c.Null}, location)
	b.names.columns.offer(e, c.guard, location)
	// CREATE TABLE AS stores a sum of BIGINT as such a decimal, and release 0.4 did not mark it.
	if d, ok := c.Type.(*arrow.Decimal128Type); ok && c.traits.Number == typecheck.AsTyped && b.Semantics.Has(semantics.PostgresNumerics) &&
		d.Precision == catalog.MaxDecimalPrecision && d.Scale == 0 {
		c.traits.Number = typecheck.Integer
	}
	return b.types.Traits.Set(e, c.traits)
}

// columnRef resolves a possibly qualified column name.
func (b *ColumnResolver) columnRef(ref *pgquery.ColumnRef, s *Scope) (planner.Expr, error) {
	for _, f := range ref.Fields {
		if f.GetString_() == nil {
			return nil, b.Unsupported(ref.Location, "* as a value")
		}
	}
	found, err := b.ownColumn(ref, s)
	if b.names.dependOnExpr(s, found); err == nil {
		noteRowColumn(b.names, s, ref.Location)
	}
	b.names.read(found)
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

// ownColumn resolves a column name within one query, to a candidate.
func (b *ColumnResolver) ownColumn(ref *pgquery.ColumnRef, s *Scope) (planner.Expr, error) {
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
		return b.candidate(matches[0], ref.Location), nil
	case 0:
		return nil, b.NoColumn(r.Alias+"."+name, name, r.Columns, ref.Location)
	}
	return nil, b.ErrorAt(sqlstate.AmbiguousColumn, ref.Location, "the column reference %q is ambiguous", r.Alias+"."+name)
}

func (b *ColumnResolver) plainColumn(name string, s *Scope, location int32) (planner.Expr, error) {
	switch matches := find(s.Columns, name); len(matches) {
	case 1:
		return b.candidate(matches[0], location), nil
	case 0:
	default:
		return nil, b.ErrorAt(sqlstate.AmbiguousColumn, location, "the column reference %q is ambiguous", name).
			WithHint("Qualify it with the name of its table.")
	}
	return nil, b.NoColumn(name, name, s.Columns, location)
}

// NoColumn returns the error for an unknown column. Its hint names a similar one of columns.
func (b *ColumnResolver) NoColumn(shown, name string, columns []ScopeColumn, location int32) error {
	err := b.ErrorAt(sqlstate.UndefinedColumn, location, "column %q does not exist", shown)
	if name == "ctid" {
		return err.WithHint("Rows have no physical address. Find them by a key. In DuckDB, send UPDATE and DELETE with postgres_execute.")
	}
	if name == "rowid" && b.Semantics.Has(semantics.DuckDBColumns) {
		return err.WithHint("Number the rows with row_number() OVER () - 1. To change rows by their number, store it as a column.")
	}
	if near := syntax.Suggest(name, NamesOf(columns)); near != "" {
		err = err.WithHint("Perhaps you meant %q.", near)
	}
	return err
}

// relation finds the FROM entry that [[catalog.]schema.]alias names.
func (b *ColumnResolver) relation(parts []string, s *Scope, location int32) (*Relation, error) {
	if len(parts) > 2 {
		if at := slices.IndexFunc(s.Relations, func(r *Relation) bool { return slices.Equal(parts, []string{r.catalog, r.Schema, r.Alias}) }); at >= 0 {
			return s.Relations[at], nil
		}
		return nil, b.Unsupported(location, "a column of another database")
	}
	alias := parts[len(parts)-1]
	anyCase := b.Semantics.Has(semantics.PreserveNames) && !slices.ContainsFunc(s.Relations, func(r *Relation) bool { return r.Alias == alias })
	names := make([]string, 0, len(s.Relations))
	var found *Relation
	for _, r := range s.Relations {
		names = append(names, r.Alias)
		if r.Alias != alias && !(anyCase && syntax.SameName(b.Reporter, r.Alias, alias)) || (len(parts) == 2 && !r.in(parts[0])) {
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

// star expands * or alias.* into columns.
func (b *ColumnResolver) star(ref *pgquery.ColumnRef, s *Scope) ([]ScopeColumn, error) {
	qualifier := syntax.Strings(ref.Fields[:len(ref.Fields)-1])
	if len(qualifier) == 0 {
		if len(s.Relations) == 0 {
			return nil, b.ErrorAt(sqlstate.SyntaxError, ref.Location, "SELECT * without FROM has no columns")
		}
		b.names.dependOn(s, s.Columns...)
		return s.withoutTraversal(shown(s.Columns)), nil
	}
	r, err := b.relation(qualifier, s, ref.Location)
	if err != nil {
		return nil, err
	}
	b.names.dependOn(s, r.Columns...)
	return s.withoutTraversal(shown(r.Columns)), nil
}

// starTargets expands a star in a select list, to candidates. alias.* may name a table of an outer query.
func (b *ColumnResolver) starTargets(ref *pgquery.ColumnRef, s *Scope) ([]Target, error) {
	columns, err := b.star(ref, s)
	if f := b.frame; err != nil && sqlstate.CodeOf(err) == sqlstate.UndefinedTable && f != nil && f.context != nil {
		b.frame = f.outer
		outer, outerErr := b.starTargets(ref, f.context.Scope)
		b.frame = f
		if outerErr != nil {
			return nil, err
		}
		for i, t := range outer {
			b.names.read(t.Expr)
			outer[i].Expr = b.types.Traits.Set(b.At(f.refs.Ref(t.Expr, t.Name), ref.Location), b.types.Traits.Of(t.Expr))
		}
		return outer, nil
	}
	targets := make([]Target, len(columns))
	for i, c := range columns {
		targets[i] = Target{b.candidate(c, ref.Location), c.Name}
	}
	return targets, err
}
