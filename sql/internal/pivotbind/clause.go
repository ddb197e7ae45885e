// Package pivotbind takes PIVOT and UNPIVOT apart. A PIVOT becomes one filtered aggregate for each
// output column. An UNPIVOT becomes lists that are unnested side by side. Both read their source once.
//
// The package does not resolve names. It may import typecheck and the packages below it.
package pivotbind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/dialect"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// Clause is a PIVOT or an UNPIVOT.
type Clause struct {
	report   *syntax.Reporter
	query    *pgquery.SelectStmt
	Location int32
	values   []*pgquery.Node // the select list before FOR
	Keys     []Key
}

// Key is one "expressions IN (entries)" after FOR.
type Key struct {
	Exprs   []*pgquery.Node
	Entries []*pgquery.Node // a select list
}

// Read returns the clause that a query stands for, according to parse.Statement.Marker.
func Read(report *syntax.Reporter, q *pgquery.SelectStmt) (*Clause, error) {
	c := &Clause{report: report, query: q, Location: syntax.Location(q.TargetList[0]), values: q.TargetList[1:]}
	if report.OnlyFields(q, "target_list", "from_clause", "where_clause", "group_clause", "limit_option") != nil {
		return nil, c.malformed(c.Location, "PIVOT and UNPIVOT do not take the clauses of a query")
	}
	keys := []*pgquery.Node{q.WhereClause}
	if and := q.WhereClause.GetBoolExpr(); and.GetBoolop() == pgquery.BoolExprType_AND_EXPR {
		keys = and.Args
	}
	for _, key := range keys {
		in := key.GetSubLink()
		list := in.GetSubselect().GetSelectStmt()
		if in.GetTestexpr() == nil || len(in.OperName) > 0 || len(list.GetTargetList()) == 0 || report.OnlyFields(list, "target_list", "limit_option") != nil {
			return nil, c.malformed(syntax.Location(key), "FOR needs a column, IN and a list")
		}
		c.Keys = append(c.Keys, Key{Parts(in.Testexpr), list.TargetList})
	}
	return c, nil
}

// Parts returns the members of (a, b), or else the expression alone.
func Parts(n *pgquery.Node) []*pgquery.Node {
	if row := n.GetRowExpr().GetArgs(); len(row) > 0 {
		return row
	}
	return []*pgquery.Node{n}
}

func (c *Clause) malformed(location int32, format string, args ...any) error {
	return c.report.ErrorAt(sqlstate.SyntaxError, location, format, args...).WithHint(dialect.PivotHint)
}

// plainName returns the name of an unqualified column reference, or "".
func plainName(n *pgquery.Node) string {
	if fields := n.GetColumnRef().GetFields(); len(fields) == 1 {
		return fields[0].GetString_().GetSval()
	}
	return ""
}
