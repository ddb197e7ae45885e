package bind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
)

// spelling returns the name under which columns has the column that parts refers to.
// An exact match in an enclosing query takes precedence over a match that ignores case.
func (b *exprBinder) spelling(parts []string, location int32, columns []scopeColumn) (string, error) {
	name := parts[len(parts)-1]
	if len(find(columns, name)) > 0 {
		return name, nil
	}
	for f := b.frame; f != nil && f.context != nil; f = f.outer {
		if f.context.scope.has(parts) {
			return name, nil
		}
	}
	return b.MatchColumn(name, location, namesOf(columns))
}

// has reports whether the possibly qualified name matches a column exactly.
func (s *scope) has(parts []string) bool {
	name := parts[len(parts)-1]
	if len(parts) == 1 {
		return len(find(s.columns, name)) > 0
	}
	return slices.ContainsFunc(s.relations, func(r *relation) bool {
		return r.alias == parts[len(parts)-2] && len(find(r.columns, name)) > 0
	})
}

func namesOf(columns []scopeColumn) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.name
	}
	return names
}

// outputSpelling is spelling for the names of the select list. An input column with
// exactly that name takes precedence.
func (s *selection) outputSpelling(name string, location int32) (string, error) {
	if s.from.scope.has([]string{name}) {
		return name, nil
	}
	outputs := make([]scopeColumn, s.visible)
	for i := range outputs {
		outputs[i].name = s.targets[i].name
	}
	return s.scalar.spelling([]string{name}, location, outputs)
}

// outputName names a select list entry without an alias. A column keeps its own spelling.
func outputName(n *pgquery.Node, e planner.Expr) string {
	name := syntax.ColumnName(n)
	if c, ok := e.(*planner.Column); ok && n.GetColumnRef() != nil && strings.EqualFold(c.Name, name) {
		return c.Name
	}
	return name
}
