package querybind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
)

// spelling returns the name under which columns has the column that parts refers to.
// A column of an enclosing query with the folded name takes precedence over a match that
// ignores case, but not over a column that is spelled as the statement writes it.
func (b *ColumnResolver) spelling(parts []string, location int32, columns []ScopeColumn) (string, error) {
	name := parts[len(parts)-1]
	if len(find(columns, name)) > 0 {
		return name, nil
	}
	for f := b.frame; f != nil && f.context != nil; f = f.outer {
		if !f.context.Scope.has(parts) {
			continue
		}
		if written := b.Written(location, len(parts)); strings.EqualFold(written, name) && len(find(columns, written)) > 0 {
			return written, nil
		}
		return name, nil
	}
	return b.MatchColumn(name, location, NamesOf(columns))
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

// NamesOf returns the names of columns.
func NamesOf(columns []ScopeColumn) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	return names
}

// outputSpelling is spelling for the names of the select list. An input column with
// exactly that name takes precedence.
func (s *Selection) outputSpelling(name string, location int32) (string, error) {
	if s.From.Scope.has([]string{name}) {
		return name, nil
	}
	outputs := make([]ScopeColumn, s.visible)
	for i := range outputs {
		outputs[i].Name = s.Targets[i].Name
	}
	return s.Scalar.Columns.spelling([]string{name}, location, outputs)
}

// outputName names a select list entry without an alias. A column keeps its own spelling.
func (s *Selection) outputName(n *pgquery.Node, e planner.Expr) string {
	if keyword := n.GetSqlvalueFunction(); keyword != nil && s.Session.PostgreSQL { // Flight has released CURRENT_USER without a name.
		return strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(keyword.Op.String(), "SVFOP_"), "_N"))
	}
	name := syntax.ColumnName(n)
	if c, ok := e.(*planner.Column); ok && n.GetColumnRef() != nil && strings.EqualFold(c.Name, name) {
		return c.Name
	}
	return name
}
