package sqldiff

import (
	"slices"
	"strings"
)

// lateral joins a LATERAL subquery. It returns nil if it cannot.
func (g *generator) lateral(left *From, ls *scope) (*From, *scope) {
	around := &scope{columns: ls.columns}
	if q := g.nearest(around); q != nil && g.chance(50) {
		return g.joinLateral(left, ls, &From{Query: q, Alias: g.nextAlias(), Lateral: true}, q.types())
	}
	g.depth++
	q := g.subquery(around, []Type{g.columnType(ls), Int}, true)
	if q.Select.Where == nil {
		g.depth--
		return nil, nil
	}
	own := true // an aggregate of outer columns would belong to the outer query
	for _, c := range ls.columns {
		own = own && !slices.ContainsFunc(q.Select.Items, func(e *Expr) bool { return strings.Contains(e.SQL(Skein), c.Skein) })
	}
	switch n := g.r.IntN(10); {
	case n < 3 && own: // one row for each outer row
		inner := &scope{columns: []*Expr{q.Select.Items[0]}}
		q.Select.Items = []*Expr{{Type: Big, Skein: "count(*)", Whole: true}, {Type: Int, Skein: "max($1)", Args: q.Select.Items[1:], Whole: true}}
		if agg := g.aggregate(inner, Big); agg != nil && g.chance(50) {
			q.Select.Items[0] = agg
		}
	case n < 5:
		q.Order, q.Limit = []Order{{Column: 1}, {Column: 2, Desc: true}}, 1+g.r.IntN(3)
	case n < 6:
		q.Select.Distinct = true
	}
	g.depth--
	a := g.nextAlias()
	return g.joinLateral(left, ls, &From{Query: q, Alias: a, Lateral: true}, q.types())
}

// nearest makes a query for the first row on one side of an outer value, nil if no types meet. It is
// ordered by both its columns, so rows that tie are equal.
func (g *generator) nearest(around *scope) *Query {
	g.depth++
	defer func() { g.depth-- }()
	from, inner := g.fromWithin(around)
	t := pick(g, []Type{Int, Int, Big, Dec, Date, Stamp})
	values, bounds := inner.named(t), around.named(t)
	if len(values) == 0 || len(bounds) == 0 {
		return nil
	}
	op, value := pick(g, []string{"<", "<=", ">", ">="}), pick(g, values)
	where := &Expr{Type: Bool, Skein: "($1 " + op + " $2)", Args: []*Expr{value.clone(), pick(g, bounds).clone()}}
	for range g.r.IntN(3) {
		where = conjunction(where, equality(g, inner, around))
	}
	if g.chance(30) {
		where = conjunction(where, g.condition(&scope{columns: inner.columns}, 1))
	}
	return &Query{
		Select: &Select{Items: []*Expr{value.clone(), g.expr(&scope{columns: inner.columns}, Int, 0)}, From: from, Where: where},
		Order:  []Order{{Column: 1, Desc: op[0] == '<'}, {Column: 2, Desc: g.chance(50), Nulls: pick(g, []string{"FIRST", "LAST"})}}, Limit: 1,
	}
}

// joinCall joins a table function, or a row of expressions, that reads the FROM items on its left.
func (g *generator) joinCall(left *From, ls *scope) (*From, *scope) {
	right, around := &From{Alias: g.nextAlias()}, &scope{}
	for _, t := range comparableTypes {
		around.columns = append(around.columns, ls.named(t)...)
	}
	if g.chance(30) {
		items := []*Expr{g.expr(around, Int, 2), g.expr(around, g.columnType(around), 1)}
		right.Query, right.Lateral = &Query{Select: &Select{Items: items}, Limit: -1}, true
		return g.joinLateral(left, ls, right, right.Query.types())
	}
	f := g.tableFunction()
	right.Call = g.call(f, around, 0)
	return g.joinLateral(left, ls, right, f.Columns)
}

func (g *generator) joinLateral(left *From, ls *scope, right *From, types []Type) (*From, *scope) {
	both := &scope{columns: slices.Concat(ls.columns, outputScope(right.Alias, types).columns)}
	f := &From{Join: pick(g, []string{"CROSS JOIN", "JOIN", "LEFT JOIN"}), Left: left, Right: right}
	if f.Join != "CROSS JOIN" {
		f.On = &Expr{Type: Bool, Skein: "TRUE"}
	}
	return f, both
}
