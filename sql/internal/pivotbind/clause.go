// Package pivotbind decomposes PIVOT and UNPIVOT. A PIVOT becomes one filtered aggregate for each output column, or
// an aggregate by the number of the column. An UNPIVOT becomes lists that are unnested side by side. Both read their
// source once.
//
// The package does not resolve names. It may import typecheck and the packages below it.
package pivotbind

import (
	"strconv"
	"strings"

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
	// condensed maps each of the values to its replacement after ReadCondensed.
	condensed map[*pgquery.Node]*pgquery.Node
	// Statement says that the query uses the statement form of PIVOT or UNPIVOT, and not the clause in FROM.
	Statement bool
}

// Key is one "expressions IN (entries)" after FOR.
type Key struct {
	Exprs   []*pgquery.Node
	Entries []*pgquery.Node // a select list
	// Searched says that the entries of this PIVOT key are found by running Query, or by reading the source if Query is
	// nil. Such a key has one expression, and Found sets its entries.
	Searched bool
	Query    *pgquery.SelectStmt
}

// Read returns the clause that a query stands for, according to parse.Statement.Marker.
func Read(report *syntax.Reporter, q *pgquery.SelectStmt) (*Clause, error) {
	c := &Clause{report: report, query: q, Location: syntax.Location(q.TargetList[0]), values: q.TargetList[1:]}
	c.Statement = q.TargetList[0].GetResTarget().Name == "statement"
	isPivot := report.Statement().Marker(q) == "pivot"
	if report.OnlyFields(q, "target_list", "from_clause", "where_clause", "group_clause", "limit_option") != nil {
		return nil, c.malformed(c.Location, "PIVOT and UNPIVOT do not take the clauses of a query")
	}
	keys := []*pgquery.Node{q.WhereClause}
	if and := q.WhereClause.GetBoolExpr(); and.GetBoolop() == pgquery.BoolExprType_AND_EXPR {
		keys = and.Args
	}
	if c.Statement && isPivot {
		if keys = q.WhereClause.GetList().GetItems(); q.WhereClause != nil && len(keys) == 0 {
			return nil, c.malformed(c.Location, "ON needs a column")
		}
		if len(c.values) == 0 && len(keys) > 0 {
			c.values = []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(c.call("count"), c.Location)}
		}
	}
	for _, key := range keys {
		if entry := key.GetResTarget(); entry != nil {
			if key = entry.Val; entry.Name != "" {
				return nil, c.malformed(entry.Location, "an expression after ON takes no alias")
			}
			if key.GetSubLink().GetTestexpr() == nil {
				c.Keys = append(c.Keys, Key{Exprs: []*pgquery.Node{key}, Searched: true})
				continue
			}
		}
		in := key.GetSubLink()
		list := in.GetSubselect().GetSelectStmt()
		if in.GetTestexpr() == nil || len(in.OperName) > 0 || len(list.GetTargetList()) == 0 || report.OnlyFields(list, "target_list", "limit_option") != nil {
			if c.Statement {
				return nil, c.malformed(max(syntax.Location(key), c.Location), "ON needs a list")
			}
			return nil, c.malformed(syntax.Location(key), "FOR needs a column, IN and a list")
		}
		only := list.TargetList[0].GetResTarget()
		if query := only.Val.GetSubLink(); isPivot && len(list.TargetList) == 1 && only.Name == "" && query.GetSubLinkType() == pgquery.SubLinkType_EXPR_SUBLINK {
			c.Keys = append(c.Keys, Key{Exprs: []*pgquery.Node{in.Testexpr}, Searched: true, Query: query.Subselect.GetSelectStmt()})
			continue
		}
		c.Keys = append(c.Keys, Key{Exprs: Parts(in.Testexpr), Entries: list.TargetList})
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
	err := c.report.ErrorAt(sqlstate.SyntaxError, location, format, args...)
	if c.Statement {
		return err.WithHint(dialect.PivotStatementHint)
	}
	return err.WithHint(dialect.PivotHint)
}

// Deduplicate appends _1, _2 and so on to the names of a statement that repeat an earlier name, ignoring case.
func (c *Clause) Deduplicate(names []string) {
	if !c.Statement {
		return
	}
	uses := make(map[string]int, len(names))
	for i, name := range names {
		for first := strings.ToLower(name); uses[strings.ToLower(names[i])] > 0; uses[first]++ {
			names[i] = name + "_" + strconv.Itoa(uses[first])
		}
		uses[strings.ToLower(names[i])] = 1
	}
}

// plainName returns the name of an unqualified column reference, or "".
func plainName(n *pgquery.Node) string {
	if fields := n.GetColumnRef().GetFields(); len(fields) == 1 {
		return fields[0].GetString_().GetSval()
	}
	return ""
}
