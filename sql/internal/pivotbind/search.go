package pivotbind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// Aggregates returns the expressions that PIVOT computes for each combination of entries.
func (c *Clause) Aggregates() (exprs []*pgquery.Node) {
	for _, n := range c.values {
		exprs = append(exprs, n.GetResTarget().Val)
	}
	return exprs
}

// HasAllValues reports whether there are keys, and each has an entry for each value of the source.
func (c *Clause) HasAllValues() bool {
	return len(c.Keys) > 0 && !slices.ContainsFunc(c.Keys, func(k Key) bool { return !k.Searched || k.Query != nil })
}

// Present returns, for each key, the condition that its first expression is not NULL.
func (c *Clause) Present() (conditions []*pgquery.Node) {
	for _, key := range c.Keys {
		conditions = append(conditions, c.present(key))
	}
	return conditions
}

func (c *Clause) present(key Key) *pgquery.Node {
	return &pgquery.Node{Node: &pgquery.Node_NullTest{NullTest: &pgquery.NullTest{Arg: key.Exprs[0], Nulltesttype: pgquery.NullTestType_IS_NOT_NULL, Location: c.Location}}}
}

// Found sets the entries of the searched keys from the texts of each key's values.
func (c *Clause) Found(values [][]string) {
	for i := range c.Keys {
		for _, value := range values[i] {
			c.Keys[i].Entries = append(c.Keys[i].Entries, pgquery.MakeResTargetNodeWithVal(pgquery.MakeAConstStrNode(value, c.Location), c.Location))
		}
	}
}

// Missed returns, for each key whose values came from the source, a condition that is true for a row with any other value.
func (c *Clause) Missed() (others []*pgquery.Node) {
	for _, key := range c.Keys {
		var literals []*pgquery.Node
		for _, entry := range key.Entries {
			literals = append(literals, entry.GetResTarget().Val)
		}
		switch {
		case !key.Searched || key.Query != nil:
		case literals == nil:
			others = append(others, c.present(key))
		default:
			others = append(others, pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_IN, []*pgquery.Node{pgquery.MakeStrNode("<>")}, key.Exprs[0], pgquery.MakeListNode(literals), c.Location))
		}
	}
	return others
}

// ReadCondensed changes a clause for which HasAllValues holds to read a pre-aggregated source, with at most one row for
// each cell. The source's columns are the keys, followed by the results of Aggregates. counts says which of those
// results are 0 for an empty cell.
func (c *Clause) ReadCondensed(columns []string, counts []bool) {
	column := func(i int) *pgquery.Node {
		return pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(columns[i])}, c.Location)
	}
	for i := range c.Keys {
		c.Keys[i].Exprs = []*pgquery.Node{column(i)}
	}
	c.condensed = map[*pgquery.Node]*pgquery.Node{}
	for i, n := range c.values {
		c.condensed[n] = c.call("first", column(len(c.Keys)+i))
		if counts[i] {
			orZero := &pgquery.CoalesceExpr{Args: []*pgquery.Node{c.condensed[n], pgquery.MakeAConstIntNode(0, c.Location)}, Location: c.Location}
			c.condensed[n] = &pgquery.Node{Node: &pgquery.Node_CoalesceExpr{CoalesceExpr: orZero}}
		}
	}
}

// call calls a built-in function. Without arguments, it has a star.
func (c *Clause) call(name string, args ...*pgquery.Node) *pgquery.Node {
	f := &pgquery.FuncCall{Funcname: []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode(name)}, Args: args, AggStar: args == nil, Location: c.Location}
	return &pgquery.Node{Node: &pgquery.Node_FuncCall{FuncCall: f}}
}
