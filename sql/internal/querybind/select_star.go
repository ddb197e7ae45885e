package querybind

import (
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// starModifier returns EXCLUDE, REPLACE or RENAME if an entry of the select list stands for that
// clause of the star before it. Otherwise it returns "".
func (s *Selection) starModifier(t *pgquery.ResTarget) string {
	if !s.Binder.Statement().Added(t.Location) {
		return ""
	}
	if word := s.Binder.Statement().WordAt(t.Location); word == "exclude" || word == "replace" || word == "rename" {
		if strings.HasPrefix(s.Binder.Statement().Source(t.Location, math.MaxInt32), "(SELECT") { // and not replace(...)[1]
			return strings.ToUpper(word)
		}
	}
	return ""
}

// modifyStar applies a starModifier to the targets of a star, which begin at an ordinal.
func (s *Selection) modifyStar(t *pgquery.ResTarget, star *pgquery.Node, first int, wanted []arrow.DataType) error {
	clause, link := s.starModifier(t), t.Val.GetSubLink()
	malformed := func(location int32) error {
		return s.Binder.ErrorAt(sqlstate.SyntaxError, location, "syntax error in %s", clause).
			WithHint("Write * EXCLUDE (column, ...) REPLACE (value AS column, ...) RENAME (column AS name, ...).")
	}
	list := link.GetSubselect().GetSelectStmt()
	if list == nil || link.Testexpr != nil || t.Name != "" || s.Binder.OnlyFields(list, "target_list", "limit_option") != nil {
		return malformed(t.Location)
	}
	columns, listed := slices.Clone(s.Targets[first:]), map[int]bool{}
	excluded := map[int]bool{} // the keys of USING, by their index in the scope
	for _, n := range list.TargetList {
		entry := n.GetResTarget()
		ref := s.Binder.Scalar.keywordAsName(entry.Val, targetNames(columns)).GetColumnRef()
		if clause == "REPLACE" {
			ref = &pgquery.ColumnRef{Fields: []*pgquery.Node{pgquery.MakeStrNode(entry.Name)}, Location: entry.Location}
			if table, name, ok := strings.Cut(entry.Name, "."); ok && !slices.ContainsFunc(columns, func(c Target) bool { return strings.EqualFold(c.Name, entry.Name) }) {
				ref.Fields = []*pgquery.Node{pgquery.MakeStrNode(table), pgquery.MakeStrNode(name)}
			}
		}
		if ref == nil || syntax.EndsInStar(entry.Val) || (entry.Name == "") != (clause == "EXCLUDE") {
			return malformed(entry.Location)
		}
		matches, err := s.starColumns(ref, columns, clause)
		if key, sides := s.hiddenKey(ref, star); err != nil && key != nil {
			// The star has one column for a key of USING. EXCLUDE removes it once all sides are excluded. Other clauses
			// change it through the first side.
			excluded[key.Index], err = true, nil
			if clause == "EXCLUDE" && !slices.ContainsFunc(sides, func(c ScopeColumn) bool { return !excluded[c.Index] }) || clause != "EXCLUDE" && key.Index == sides[0].Index {
				matches, err = s.starColumns(&pgquery.ColumnRef{Fields: ref.Fields[len(ref.Fields)-1:], Location: ref.Location}, columns, clause)
			}
		}
		for _, i := range matches {
			target := &s.Targets[first+i]
			switch {
			case listed[i]:
				return s.Binder.ErrorAt(sqlstate.DuplicateColumn, entry.Location, "%s lists column %q more than once", clause, columns[i].Name)
			case clause == "EXCLUDE":
				target.Expr = nil
			case clause == "RENAME":
				target.Name = entry.Name
			case len(matches) > 1:
				return s.Binder.ErrorAt(sqlstate.AmbiguousColumn, entry.Location, "column %q of REPLACE is ambiguous", entry.Name).
					WithHint("Put REPLACE after the star of one table, as in t.* REPLACE.")
			default:
				if syntax.SameName(s.Binder.Reporter, target.Name, entry.Name) {
					target.Name = entry.Name
				}
				target.Expr, err = s.outputValue(entry.Val, first+i, wanted)
			}
			listed[i] = true
		}
		if err != nil {
			return err
		}
	}
	s.Targets = slices.DeleteFunc(s.Targets, func(t Target) bool { return t.Expr == nil })
	return nil
}

// hiddenKey returns the column that a qualified name means, if it is a key of USING for which a plain * shows a merged
// column instead. sides are the columns of that name in all entries of FROM.
func (s *Selection) hiddenKey(ref *pgquery.ColumnRef, star *pgquery.Node) (key *planner.Column, sides []ScopeColumn) {
	if len(ref.Fields) == 1 || len(star.GetColumnRef().GetFields()) != 1 {
		return nil, nil
	}
	e, _ := s.Binder.Scalar.Columns.ownColumn(ref, s.From.Scope) // starColumns reports the error.
	key, ok := e.(*planner.Column)
	if !ok || slices.ContainsFunc(s.From.Scope.Columns, func(c ScopeColumn) bool { return c.Index == key.Index }) {
		return nil, nil
	}
	for _, r := range s.From.Scope.Relations {
		sides = append(sides, namesakes(s.Binder.Reporter, r.Columns, key.Name)...)
	}
	return key, sides
}

// starColumns returns the positions of the columns of a star that a name means.
func (s *Selection) starColumns(ref *pgquery.ColumnRef, columns []Target, clause string) (matches []int, err error) {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	name := strings.Join(syntax.Strings(ref.Fields), ".")
	var qualified planner.Expr
	if len(ref.Fields) > 1 {
		qualified, err = s.Binder.Scalar.Columns.ownColumn(ref, s.From.Scope)
	} else {
		name, err = s.Binder.MatchColumn(name, ref.Location, names)
	}
	if err != nil {
		return nil, err
	}
	for i, c := range columns {
		if qualified == nil && c.Name == name || qualified != nil && planner.EqualExpr(c.Expr, qualified) {
			matches = append(matches, i)
		}
	}
	if len(matches) > 0 {
		return matches, s.Binder.Ctx.Err()
	}
	missing := s.Binder.ErrorAt(sqlstate.UndefinedColumn, ref.Location, "column %q of %s is not among the columns of *", name, clause)
	if near := syntax.Suggest(name, names); near != "" {
		missing = missing.WithHint("Perhaps you meant %q.", near)
	}
	return nil, missing
}

// selectFields adds the fields of s.* or (s).* to the select list. It reports false for
// other entries, including the star of one of the query's own FROM entries.
func (s *Selection) selectFields(n *pgquery.Node) (bool, error) {
	if !syntax.EndsInStar(n) {
		return false, nil
	}
	if ref, ok := isStar(n); ok {
		if _, err := s.Binder.Scalar.Columns.star(ref, s.From.Scope); err == nil || len(ref.Fields) == 1 {
			return false, nil
		}
	}
	e, err := s.Binder.Scalar.Expr(n, s.Context)
	if err != nil {
		return true, err
	}
	fields := s.Binder.Scalar.shapedFields(e, syntax.ColumnName(n))
	s.Targets = append(s.Targets, fields...)
	return true, s.Binder.Scalar.step(len(fields) * planner.ExprSize(e))
}
