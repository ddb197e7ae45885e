package parse

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// reshape moves the parts of the tree that the dialect had to leave in the order of the text.
func (s *Statement) reshape() {
	for _, m := range slices.Backward(FindAll[proto.Message](s.Tree)) {
		switch n := m.(type) {
		case *pgquery.SelectStmt:
			s.reshapeQuery(n)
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

// Marker says which construct of the dialect a query stands for. The marker is the first entry of
// the select list. Any other query has the marker "".
//
//	"union"               a set operation that is a UNION BY NAME
//	"pivot", "unpivot"    SELECT marker, values FROM source WHERE key IN (SELECT ...) AND ...
func (s *Statement) Marker(q *pgquery.SelectStmt) string {
	if list := q.GetTargetList(); len(list) > 0 {
		if marker := list[0].GetResTarget().GetVal().GetSetToDefault(); marker != nil && s.Added(marker.Location) {
			return s.WordAt(marker.Location)
		}
	}
	return ""
}
