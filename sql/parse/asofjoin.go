package parse

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/sql/internal/dialect"
)

// In FROM a ASOF JOIN b, PostgreSQL's grammar reads the word as an alias of a. In a client's statement it is the
// keyword, unless the statement uses it as a name. In stored SQL it stays an alias, unless the statement would then be
// invalid: either it has an ASOF that cannot be an alias, or it uses the name that the alias would hide. A leading FROM
// and PIVOT also show that a statement is in DuckDB's dialect.

// AsOfWord returns the location of the word ASOF before a join, or 0. With alias, the word was
// read as an alias that the statement does not use, and the join is a plain one.
func AsOfWord(j *pgquery.JoinExpr) (location int32, alias bool) {
	at := j.GetRtindex() // The grammar leaves this field empty.
	return max(at, -at), at < 0
}

// NameBeforeAsOf returns the name that the word ASOF before a join would hide as an alias, or "".
func NameBeforeAsOf(j *pgquery.JoinExpr) string {
	if alias, name := lastEntry(j.Larg); alias != nil && *alias == nil {
		return name
	}
	return ""
}

// resolveAsOfJoins replaces each marker of dialect.AsOfJoins by a flag on its join, or by an alias.
func (s *Statement) resolveAsOfJoins() {
	keyword := false
	var doubtful []*pgquery.JoinExpr
	var hidden []string
	for _, j := range FindAll[*pgquery.JoinExpr](s.Tree) {
		cross := j.Larg.GetJoinExpr()
		marker := cross.GetRarg().GetRangeVar()
		if marker.GetRelname() != dialect.AsOfMarker || s.WordAt(marker.Location) != "asof" {
			continue
		}
		j.Larg, j.Rtindex = cross.Larg, marker.Location
		if alias, name := lastEntry(j.Larg); alias != nil && *alias == nil {
			*alias = &pgquery.Alias{Aliasname: "asof"}
			doubtful, hidden = append(doubtful, j), append(hidden, name)
		} else {
			keyword = true
			s.joins = append(s.joins, keywordJoin{j, s.Offset(marker.Location)})
		}
	}
	if doubtful == nil {
		return
	}
	keyword = keyword || slices.ContainsFunc(FindAll[*pgquery.ResTarget](s.Tree), func(t *pgquery.ResTarget) bool {
		return s.Added(t.Location) && (s.WordAt(t.Location) == "from" || dialect.PivotVerbs[s.WordAt(t.Location)] != "")
	})
	used, whole := false, false
	eachReference(s.Tree.ProtoReflect(), nil, nil, func(ref *pgquery.ColumnRef, visible []string) {
		whole = whole || ref.Fields[0].GetString_().GetSval() == "asof"
		for _, name := range qualifiers(ref, visible) {
			used = used || name == "asof"
			keyword = keyword || slices.Contains(hidden, name) && !slices.Contains(visible, name)
		}
	})
	keyword = keyword || !s.stored && !whole
	for _, j := range doubtful {
		switch alias, _ := lastEntry(j.Larg); {
		case used && len(doubtful) == 1:
			j.Rtindex = 0
		case keyword && !used:
			*alias = nil
			s.joins = append(s.joins, keywordJoin{j, s.Offset(j.Rtindex)})
		default:
			j.Rtindex = -j.Rtindex
		}
	}
}

// lastEntry returns the alias field and the own name of the entry with which a part of FROM ends.
// The field is nil if the part ends in something that no alias can follow.
func lastEntry(n *pgquery.Node) (alias **pgquery.Alias, name string) {
	switch e := n.GetNode().(type) {
	case *pgquery.Node_RangeVar:
		return &e.RangeVar.Alias, e.RangeVar.Relname
	case *pgquery.Node_RangeSubselect:
		return &e.RangeSubselect.Alias, ""
	case *pgquery.Node_RangeFunction:
		for _, part := range e.RangeFunction.Functions[0].GetList().GetItems()[0].GetFuncCall().GetFuncname() {
			name = part.GetString_().GetSval()
		}
		if e.RangeFunction.Coldeflist == nil {
			alias = &e.RangeFunction.Alias
		}
	case *pgquery.Node_RangeTableSample:
		if t := e.RangeTableSample; t.Method[0].GetString_().GetSval() == dialect.AsOfMethod && len(t.Args) == 1 {
			return lastEntry(t.Relation)
		}
	case *pgquery.Node_JoinExpr:
		if j := e.JoinExpr; j.Quals == nil && j.UsingClause == nil && j.Alias == nil {
			return lastEntry(j.Rarg)
		}
	}
	return alias, name
}

// qualifiers returns the parts of a reference that may name an entry of FROM.
func qualifiers(ref *pgquery.ColumnRef, visible []string) (names []string) {
	if len(ref.Fields) > 1 {
		names = append(names, ref.Fields[0].GetString_().GetSval())
	}
	if len(ref.Fields) > 2 && !slices.Contains(visible, names[0]) { // after a schema
		names = append(names, ref.Fields[1].GetString_().GetSval())
	}
	return names
}

// eachReference calls fn for each column reference, with the names of the FROM entries that are visible there. outer is
// the part of visible that belongs to outer queries.
func eachReference(m protoreflect.Message, outer, visible []string, fn func(ref *pgquery.ColumnRef, visible []string)) {
	enter := func(target *pgquery.RangeVar, from ...*pgquery.Node) {
		outer, visible = visible, append(appendKeywordEntries(slices.Clip(visible), from...), cmp.Or(target.GetAlias().GetAliasname(), target.GetRelname()))
		visible = appendEntryNames(visible, from...)
	}
	switch n := m.Interface().(type) {
	case *pgquery.ColumnRef:
		fn(n, visible)
	case *pgquery.SelectStmt:
		enter(nil, n.FromClause...)
	case *pgquery.InsertStmt:
		enter(n.Relation)
	case *pgquery.UpdateStmt:
		enter(n.Relation, n.FromClause...)
	case *pgquery.DeleteStmt:
		enter(n.Relation, n.UsingClause...)
	case *pgquery.MergeStmt:
		enter(n.Relation, n.SourceRelation)
	case *pgquery.RangeSubselect:
		if !n.Lateral {
			visible = outer
		}
	}
	for field, value := range m.Range {
		switch {
		case field.Message() == nil:
		case field.IsList():
			for i := range value.List().Len() {
				eachReference(value.List().Get(i).Message(), outer, visible, fn)
			}
		case field.Name() == "with_clause", field.FullName() == "pg_query.InsertStmt.select_stmt":
			eachReference(value.Message(), outer, outer, fn)
		default:
			eachReference(value.Message(), outer, visible, fn)
		}
	}
}

func appendEntryNames(names []string, from ...*pgquery.Node) []string {
	for _, n := range from {
		if j := n.GetJoinExpr(); j != nil {
			names = appendEntryNames(names, j.Larg, j.Rarg)
			continue
		}
		alias, name := lastEntry(cmp.Or(n.GetRangeTableSample().GetRelation(), n))
		if alias != nil && *alias != nil {
			name = (*alias).Aliasname
		}
		names = append(names, cmp.Or(n.GetRangeFunction().GetAlias().GetAliasname(), name))
	}
	return names
}
