package querybind

import (
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// spelling returns the exact name of the column that parts refers to. A column of an outer query that has the
// lower-case name takes precedence over a case-insensitive match, but not over a column whose name is exactly as the
// statement writes it.
func (b *ColumnResolver) spelling(parts []string, location int32, columns []ScopeColumn) (string, error) {
	name := parts[len(parts)-1]
	if b.Semantics.Has(semantics.PreserveNames) { // The innermost query that has the name in any case wins.
		found, err := b.MatchColumn(name, location, NamesOf(columns))
		if found != name && b.frame != nil {
			b.Notes.Needed |= semantics.PreserveNames
		}
		return found, err
	}
	if len(find(columns, name)) > 0 {
		return name, nil
	}
	for f := b.frame; f != nil && f.context != nil; f = f.outer {
		if !f.context.Scope.has(parts) {
			continue
		}
		if written := syntax.Written(b.Reporter, location, len(parts)); strings.EqualFold(written, name) && len(find(columns, written)) > 0 {
			return written, b.checkFolded(parts, written, "a column of the outer query", location)
		}
		return name, nil
	}
	found, err := b.MatchColumn(name, location, NamesOf(columns))
	if err == nil && found != name && len(parts) == 1 && b.names.inFunction() &&
		slices.ContainsFunc(b.names.view.call.Function.Params, func(p catalog.Column) bool { return p.Name == name }) {
		err = b.checkFolded(parts, found, "a parameter of the function", location)
	}
	return found, err
}

// checkFolded handles a name from a PostgreSQL client that matches a column only by ignoring case, where PostgreSQL
// would resolve it to something else. It means the column if it is written like the column, and is refused otherwise.
// SQL that is already stored keeps its meaning.
func (b *ColumnResolver) checkFolded(parts []string, column, other string, location int32) error {
	if view := b.names.view; b.names.postgresCaller() == nil || view != nil && !view.Defining {
		return nil
	}
	name := parts[len(parts)-1]
	if syntax.Written(b.Reporter, location, len(parts)) == column {
		Notice(b.names, fmt.Sprintf("the name %s means the column %[1]q, where PostgreSQL would take %s; double quotes choose", column, other))
		return nil
	}
	return b.ErrorAt(sqlstate.AmbiguousColumn, location, "the name %s matches both the column %q and %s", name, column, other).
		WithHint("Write %s or %s, with the double quotes.", sqllex.QuoteName(column), sqllex.QuoteName(name))
}

// has reports whether the possibly qualified name matches a column exactly.
func (s *Scope) has(parts []string) bool {
	name := parts[len(parts)-1]
	if len(parts) == 1 {
		return len(find(s.Columns, name)) > 0
	}
	return slices.ContainsFunc(s.Relations, func(r *Relation) bool {
		return r.Alias == parts[len(parts)-2] && len(find(r.Columns, name)) > 0
	})
}

// namesakes is like find, and ignores case if names are preserved.
func namesakes(r *syntax.Reporter, columns []ScopeColumn, name string) (found []ScopeColumn) {
	for _, c := range columns {
		if syntax.SameName(r, c.Name, name) {
			found = append(found, c)
		}
	}
	return found
}

// NamesOf returns the names of columns.
func NamesOf(columns []ScopeColumn) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	return names
}

// outputSpelling is spelling for the names of the select list. An input column with
// exactly that name takes precedence, unless names are preserved.
func (s *Selection) outputSpelling(name string, location int32) (string, error) {
	if s.From.Scope.has([]string{name}) && !slices.ContainsFunc(s.Targets[:s.visible], func(t Target) bool {
		return t.Name != name && syntax.SameName(s.Binder.Reporter, t.Name, name)
	}) {
		return name, nil
	}
	outputs := make([]ScopeColumn, s.visible)
	for i := range outputs {
		outputs[i].Name = s.Targets[i].Name
	}
	return s.Binder.Scalar.Columns.spelling([]string{name}, location, outputs)
}

// outputName names a select list entry without an alias. A column keeps its own spelling.
func (s *Selection) outputName(n *pgquery.Node, e planner.Expr) string {
	n = syntax.WithNames(s.Binder.Reporter, n)
	// Released versions give CURRENT_USER no column name over Flight, and have no timetz.
	isNamedByKeyword := s.Binder.Semantics.Has(semantics.PostgresResults) || e.Type() == coltype.TimeTZ
	if keyword := n.GetSqlvalueFunction(); keyword != nil && isNamedByKeyword {
		return strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(keyword.Op.String(), "SVFOP_"), "_N"))
	}
	if n.GetColumnRef() == nil && s.Binder.Follows(semantics.PreserveNames) {
		return syntax.ExpressionName(s.Binder.Statement(), n)
	}
	name := syntax.ColumnName(n)
	if c, ok := e.(*planner.Column); ok && n.GetColumnRef() != nil && strings.EqualFold(c.Name, name) {
		return c.Name
	}
	if ref := n.GetColumnRef(); ref != nil {
		return syntax.NewName(s.Binder.Reporter, name, ref.Location)
	}
	return name
}
