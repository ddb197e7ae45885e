package parse

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/sql/internal/dialect"
)

// reshape moves parts of the tree to their proper places, where a dialect rewrite had to keep them in the order of the
// text.
func (s *Statement) reshape() {
	for _, m := range slices.Backward(FindAll[proto.Message](s.Tree)) {
		switch n := m.(type) {
		case *pgquery.SelectStmt:
			s.reshapeQuery(n)
			s.reshapePivotStatement(n)
		case *pgquery.Node:
			s.reshapePivot(n)
		}
	}
}

func (s *Statement) reshapeQuery(q *pgquery.SelectStmt) {
	if added := q.Larg.GetRarg(); added.GetLarg() == nil && s.Marker(added) == "union" {
		q.Larg, q.TargetList = q.Larg.Larg, added.TargetList
	}
	if last := len(q.FromClause) - 1; s.Marker(q) == "from" && last > 0 {
		if list := q.FromClause[last].GetRangeSubselect().GetSubquery().GetSelectStmt(); list != nil {
			q.FromClause, q.TargetList, q.DistinctClause = q.FromClause[:last], list.TargetList, list.DistinctClause
		}
	}
}

func (s *Statement) reshapePivot(n *pgquery.Node) {
	join := n.GetJoinExpr()
	entry := join.GetRarg().GetRangeSubselect()
	q := entry.GetSubquery().GetSelectStmt()
	if word := s.Marker(q); word != "pivot" && word != "unpivot" || len(q.FromClause) > 0 {
		return
	}
	q.FromClause, n.Node = []*pgquery.Node{join.Larg}, join.Rarg.Node
	if join.Alias != nil {
		entry.Alias = join.Alias
	}
}

// reshapePivotStatement gives the statements PIVOT and UNPIVOT the tree of the clauses.
func (s *Statement) reshapePivotStatement(q *pgquery.SelectStmt) {
	word := s.Marker(q)
	if word != "pivot" && word != "unpivot" || q.TargetList[0].GetResTarget().Name != "statement" || len(q.FromClause) == 0 {
		return
	}
	parts := map[string]*pgquery.SelectStmt{}
	for _, n := range q.FromClause[1:] {
		parts[n.GetRangeSubselect().GetAlias().GetAliasname()] = n.GetRangeSubselect().GetSubquery().GetSelectStmt()
	}
	q.FromClause = q.FromClause[:1]
	location := q.TargetList[0].GetResTarget().Location
	if word == "pivot" {
		q.TargetList = append(q.TargetList, parts["USING"].GetTargetList()...)
		if on := parts["ON"]; on != nil {
			q.WhereClause = pgquery.MakeListNode(on.TargetList)
		}
		return
	}
	// columns returns the entries of a part as one expression, or else a column of the usual name.
	columns := func(part, usual string) *pgquery.Node {
		row := &pgquery.RowExpr{Location: location}
		for _, n := range parts[part].GetTargetList() {
			row.Args = append(row.Args, n.GetResTarget().Val)
		}
		switch len(row.Args) {
		case 0:
			return pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(usual)}, location)
		case 1:
			return row.Args[0]
		}
		return &pgquery.Node{Node: &pgquery.Node_RowExpr{RowExpr: row}}
	}
	q.TargetList = append(q.TargetList, pgquery.MakeResTargetNodeWithVal(columns("USING", "value"), location))
	list := &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: parts["ON"]}}
	if parts["ON"] != nil {
		q.WhereClause = &pgquery.Node{Node: &pgquery.Node_SubLink{SubLink: &pgquery.SubLink{Testexpr: columns("NAME", "name"), Subselect: list, Location: location}}}
	}
}

// Marker says which construct of the dialect a query stands for. The marker is the first entry of
// the select list. Any other query has the marker "".
//
//	"union"               a set operation that is a UNION BY NAME
//	"pivot", "unpivot"    SELECT marker, values FROM source WHERE key IN (SELECT ...) AND ...
//	"summarize"           SELECT marker FROM source, as for "describe"
//
// The marker of the statements PIVOT and UNPIVOT has the alias "statement". The WHERE of that PIVOT is
// the select list after ON.
func (s *Statement) Marker(q *pgquery.SelectStmt) string {
	if list := q.GetTargetList(); len(list) > 0 {
		if marker := list[0].GetResTarget().GetVal().GetSetToDefault(); marker != nil && s.Added(marker.Location) {
			word := s.WordAt(marker.Location)
			return cmp.Or(dialect.PivotVerbs[word], word)
		}
	}
	return ""
}
