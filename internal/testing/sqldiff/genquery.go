package sqldiff

import "fmt"

// query makes a whole query.
func (g *generator) query() *Query {
	g.alias, g.depth, g.ctes = 0, 0, nil
	g.nests = g.r.IntN(5)
	var with []CTE
	if g.chance(25) {
		for i := range 1 + g.r.IntN(2) {
			w := CTE{Name: fmt.Sprintf("w%d", i), Materialized: pick(g, []string{"", "", "MATERIALIZED", "NOT MATERIALIZED"})}
			if g.chance(25) {
				w.Query, w.Recursive, w.Materialized = g.recursion(w.Name, nil), true, ""
			} else {
				w.Query = g.body(2)
			}
			with = append(with, w)
			g.ctes = append(g.ctes, cteScope{w.Name, w.Query.types(), g.large(w.Query)})
		}
	}
	q := g.one(0)
	if g.chance(20) {
		q = g.set(q)
	}
	if q.Set == nil && len(q.Select.Grouping) == 0 && g.chance(5) {
		q = g.distinctOn(q)
	} else {
		g.order(q)
	}
	q.With = with
	q.Prepared = g.chance(15)
	g.ctes = nil
	return q
}

// exposed makes a query of all columns of a nested form, and of an expression over them.
func (g *generator) exposed() *Query {
	g.alias, g.depth, g.ctes = 0, 0, nil
	g.nests = g.r.IntN(3)
	from, sc, _ := g.nestedSource(g.nextAlias())
	items := append(cloneAll(sc.columns), g.expr(sc, pick(g, plainTypes), 2))
	if g.chance(30) {
		items = append(items, g.orderedSubquery(sc, pick(g, plainTypes)))
	}
	return &Query{Select: &Select{Items: items, From: from}, Limit: -1}
}

// body makes one SELECT, or in FROM also a set operation; nested counts how
// deep it stands there.
func (g *generator) body(nested int) *Query {
	q := g.one(nested)
	if nested > 0 && q.Select.Grouping == "" && g.chance(12) {
		return g.set(q)
	}
	return q
}

func (g *generator) one(nested int) *Query {
	s := &Select{}
	q := &Query{Select: s, Limit: -1}
	if nested == 0 && g.chance(12) {
		g.plain(s)
		return q
	}
	from, sc := g.from(nested)
	s.From = from
	if g.chance(60) {
		s.Where = g.condition(sc, 2)
	}
	switch n := g.r.IntN(100); {
	case n < 30:
		g.grouped(s, sc)
	case n < 45 && nested < 2 || g.nest(10):
		g.windowed(s, sc)
	case n < 52 && nested < 2 && g.firstRanks(s, sc):
	default:
		for range 1 + g.r.IntN(4) {
			s.Items = append(s.Items, g.item(sc, 3, nested))
		}
		s.Distinct = g.chance(12)
		if s.Distinct {
			g.noApprox(s, sc)
		}
	}
	return q
}

// plain is a SELECT whose every expression is evaluated for every row: errors
// must be the same.
func (g *generator) plain(s *Select) {
	t := pick(g, g.tables)
	a := g.nextAlias()
	s.From = &From{Table: t.Name, Alias: a}
	sc := g.tableScope(t, a)
	for range 1 + g.r.IntN(4) {
		s.Items = append(s.Items, g.item(sc, 3, 0))
	}
}

// item is an output expression; inexact ones only at the top, where nothing
// depends on them.
func (g *generator) item(sc *scope, depth, nested int) *Expr {
	t := g.columnType(sc)
	if nested == 0 && g.chance(10) {
		t = pick(g, []Type{Approx, Approx, Elapsed})
	}
	return g.expr(sc, t, g.r.IntN(depth+1))
}

func (g *generator) noApprox(s *Select, sc *scope) {
	for i, e := range s.Items {
		if e.Type.unordered() {
			s.Items[i] = g.expr(sc, Int, 1)
		}
	}
}

// grouped makes a query with GROUP BY, or of aggregates over all rows.
func (g *generator) grouped(s *Select, sc *scope) {
	if g.chance(15) {
		g.totals(s, sc)
		return
	}
	out := &scope{inside: sc, outer: sc.outer}
	for range g.r.IntN(4) {
		key := pick(g, sc.columns).clone()
		if key.Type.unordered() {
			continue
		}
		if g.chance(20) && key.Type == Int {
			key = &Expr{Type: Int, Skein: "($1 % 3)", Args: []*Expr{key}}
		}
		s.Group = append(s.Group, key)
		out.columns = append(out.columns, key)
	}
	if len(s.Group) > 0 && g.chance(20) {
		s.Grouping = pick(g, []string{"ROLLUP", "CUBE", "GROUPING SETS"})
		if g.chance(50) {
			key := pick(g, s.Group).clone()
			s.Items = append(s.Items, &Expr{Type: Int, Skein: "GROUPING($1)", Duck: "CAST(GROUPING($1) AS INTEGER)", Args: []*Expr{key}, Whole: true})
		}
	}
	for _, key := range s.Group {
		if g.chance(70) {
			s.Items = append(s.Items, key.clone())
		}
	}
	for range 1 + g.r.IntN(3) {
		t := pick(g, []Type{Big, Big, Int, Double, Dec, Text, Date, Bool, Approx})
		if e := g.aggregate(sc, t); e != nil && g.chance(70) {
			s.Items = append(s.Items, e)
		} else {
			s.Items = append(s.Items, g.expr(out, t, 2))
		}
	}
	if g.chance(6) {
		arg := pick(g, sc.columns).clone()
		s.Items = append(s.Items, &Expr{Type: Listed, Skein: "array_agg($1 ORDER BY $1 NULLS FIRST)", Args: []*Expr{arg}, Whole: true})
		if arg.Type.unordered() || arg.Type == Span {
			s.Items = s.Items[:len(s.Items)-1]
		}
	}
	if s.Grouping == "" && g.chance(12) {
		g.groupedWindow(s, sc, out)
	}
	if g.chance(25) {
		s.Having = g.condition(out, 2)
	}
}

// set combines a query with others of the same types.
func (g *generator) set(q *Query) *Query {
	for _, t := range q.types() {
		if t.unordered() {
			return q
		}
	}
	right := &Query{Select: &Select{}, Limit: -1}
	from, sc := g.from(1)
	right.Select.From = from
	for _, t := range q.types() {
		right.Select.Items = append(right.Select.Items, g.expr(sc, t, 1))
	}
	if g.chance(50) {
		right.Select.Where = g.condition(sc, 1)
	}
	op := pick(g, []string{"UNION", "UNION ALL", "INTERSECT", "EXCEPT", "INTERSECT ALL", "EXCEPT ALL"})
	return &Query{Set: &SetOp{op, q, right}, Limit: -1}
}

// distinctOn keeps one row per group of a query's rows, the first in an order of
// all columns.
func (g *generator) distinctOn(q *Query) *Query {
	types := q.types()
	s := &Select{From: &From{Query: q, Alias: "d"}}
	for i, t := range types {
		if t.unordered() {
			g.order(q)
			return q
		}
		s.Items = append(s.Items, &Expr{Type: t, Skein: fmt.Sprintf("d.c%d", i+1)})
	}
	s.DistinctOn = []int{1}
	out := &Query{Select: s, Limit: -1}
	for i := range types {
		out.Order = append(out.Order, Order{Column: i + 1, Desc: g.chance(40), Nulls: pick(g, []string{"", "FIRST", "LAST"})})
	}
	return out
}

// order sorts by all columns, with a LIMIT perhaps, or by some.
func (g *generator) order(q *Query) {
	types := q.types()
	var columns []int
	for i, t := range types {
		if !t.unordered() {
			columns = append(columns, i+1)
		}
	}
	g.r.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
	add := func(c int) {
		q.Order = append(q.Order, Order{Column: c, Desc: g.chance(40), Nulls: pick(g, []string{"", "", "FIRST", "LAST"})})
	}
	switch {
	case g.chance(45):
		for _, c := range columns {
			add(c)
		}
		if len(columns) == len(types) && g.chance(50) {
			q.Limit = pick(g, []int{0, 1, 3, 10, 100})
			if g.chance(40) {
				q.Offset = 1 + g.r.IntN(8)
			}
		}
	case g.chance(30) && len(columns) > 0:
		add(columns[0])
		if g.chance(50) {
			q.Limit, q.Ties = 1+g.r.IntN(8), true
		}
	}
}

func (g *generator) nextAlias() string {
	g.alias++
	return fmt.Sprintf("%sx%d", g.prefix, g.alias)
}

func (g *generator) tableScope(t *Table, alias string) *scope {
	sc := &scope{}
	for _, c := range t.Columns {
		e := &Expr{Type: c.Type, Skein: alias + "." + c.Name, NotNull: c.NotNull}
		if c.SQL == "REAL" {
			e.Skein = "CAST(" + e.Skein + " AS FLOAT8)"
		}
		sc.columns = append(sc.columns, e)
	}
	sc.unique = []*Expr{sc.columns[0]}
	return sc
}
