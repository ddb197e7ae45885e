package sqldiff

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// source makes one entry of FROM that is no join, and reports whether it may be
// large.
func (g *generator) source(nested int) (*From, *scope, bool) {
	a := g.nextAlias()
	switch {
	case g.nest(35):
		return g.nestedSource(a)
	case len(g.ctes) > 0 && g.chance(50):
		c := pick(g, g.ctes)
		return &From{Table: c.name, Alias: a}, outputScope(a, c.types), c.large
	case nested < 2 && g.depth == 0 && g.chance(15):
		q := g.body(nested + 2)
		if g.chance(25) {
			g.order(q)
		}
		return &From{Query: q, Alias: a}, outputScope(a, q.types()), g.large(q)
	}
	t := pick(g, g.tables)
	return &From{Table: t.Name, Alias: a}, g.tableScope(t, a), t.Large
}

// nestedSource makes a recursion, grouping sets, windows or the call of a table function. Within
// a subquery, each may refer to the query around that.
func (g *generator) nestedSource(alias string) (*From, *scope, bool) {
	var around *scope
	if g.chance(40) {
		around = g.around
	}
	q, unique := &Query{Select: &Select{}, Limit: -1}, false
	switch n := g.r.IntN(10); {
	case n < 1:
		f := g.tableFunction()
		return &From{Call: g.call(f, cmp.Or(around, &scope{}), 0), Alias: alias}, outputScope(alias, f.Columns), false
	case n < 4:
		w := CTE{Name: alias + "r", Recursive: true}
		w.Query = g.recursion(w.Name, around)
		q.With, unique = []CTE{w}, w.Query.Set.Op == "UNION"
		q.Select.From, q.Select.Items = &From{Table: w.Name, Alias: w.Name}, outputScope(w.Name, w.Query.types()).columns
	default:
		from, sc, _ := g.source(2)
		q.Select.From, q.Select.Where = from, g.correlate(around, sc)
		if n < 6 {
			g.windowed(q.Select, sc)
			break
		}
		g.totals(q.Select, sc)
		unique = g.chance(30)
		q.Select.Distinct, q.Select.Keyed = unique, unique
	}
	sc := outputScope(alias, q.types())
	if unique && len(sc.columns) > 1 && len(sc.columns) <= maxUnique {
		sc.unique = sc.columns
	}
	return &From{Query: q, Alias: alias}, sc, g.large(q)
}

// maxUnique bounds the columns of a unique key, because a template has nine arguments.
const maxUnique = 5

// outputScope holds the columns of a derived table.
func outputScope(alias string, types []Type) *scope {
	sc := &scope{}
	for i, t := range types {
		sc.columns = append(sc.columns, &Expr{Type: t, Skein: fmt.Sprintf("%s.c%d", alias, i+1)})
	}
	return sc
}

// fromWithin makes the FROM clause of a subquery.
func (g *generator) fromWithin(outer *scope) (*From, *scope) {
	defer func(was *scope) { g.around = was }(g.around)
	g.around = outer
	from, inner := g.from(1)
	inner.outer = outer
	return from, inner
}

// from makes a FROM clause of up to three sources.
func (g *generator) from(nested int) (*From, *scope) {
	f, sc, large := g.source(nested)
	joins := 0
	switch n := g.r.IntN(10); {
	case large || nested > 1:
		joins = n / 8
	case n < 4:
	case n < 8:
		joins = 1
	default:
		joins = 2
	}
	for range joins {
		var big bool
		if f, sc, big = g.join(f, sc, large, nested); big {
			large = true
			break
		}
	}
	return f, sc
}

// join adds one source. Joins with large inputs are by equality.
func (g *generator) join(left *From, ls *scope, large bool, nested int) (*From, *scope, bool) {
	if !large && nested < 2 && g.depth == 0 && g.chance(12) {
		if f, sc := g.lateral(left, ls); f != nil {
			return f, sc, true // no more joins, which it could make ambiguous
		}
	}
	if !large && g.nest(10) {
		f, sc := g.joinCall(left, ls)
		return f, sc, true
	}
	if !large && g.depth == 0 && g.chance(6) {
		if f, sc := g.joinOnElements(left, ls); f != nil {
			return f, sc, true
		}
	}
	right, rs, big := g.source(nested + 1)
	both := &scope{}
	for _, c := range ls.columns {
		if strings.Contains(c.Skein, ".") { // a merged column might become ambiguous
			both.columns = append(both.columns, c)
		}
	}
	ls = &scope{columns: both.columns, unique: ls.unique}
	both.columns = append(append([]*Expr(nil), ls.columns...), rs.columns...)
	f := &From{Left: left, Right: right}
	f.Join = pick(g, []string{"JOIN", "JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN", "CROSS JOIN"})
	if key := slices.Concat(ls.unique, rs.unique); ls.unique != nil && rs.unique != nil && len(key) <= maxUnique {
		// Both sides of a full join may have a row of NULLs.
		if f.Join != "FULL JOIN" || !slices.ContainsFunc(key, func(e *Expr) bool { return !e.NotNull }) {
			both.unique = key
		}
	}
	tables := left.Table != "" && right.Table != "" && left.Table[0] == 't' && right.Table[0] == 't'
	switch {
	case tables && f.Join != "CROSS JOIN" && g.chance(20):
		f.Using = pick(g, []string{"k", "id"})
		both.columns = append(both.columns, &Expr{Type: Int, Skein: f.Using})
		if large || big {
			f.Using = "id"
			both.columns[len(both.columns)-1].Skein = "id"
		}
		return f, both, large || big
	case large || big:
		if f.Join == "CROSS JOIN" {
			f.Join = "JOIN"
		}
		on := equality(g, ls, rs)
		if on == nil || !strings.HasSuffix(on.Args[0].Skein, ".id") && !strings.HasSuffix(on.Args[1].Skein, ".id") {
			return left, ls, large
		}
		f.On = on
	case f.Join != "CROSS JOIN":
		f.On = g.joinCondition(ls, rs, both)
	}
	return f, both, large || big
}

// joinCondition is a range or an equality, with more conditions or not, or any condition.
func (g *generator) joinCondition(ls, rs, both *scope) *Expr {
	if on := g.looseMatch(ls, rs); on != nil && g.chance(25) {
		return on
	}
	if on := g.rangeCondition(ls, rs); on != nil && g.chance(25) {
		if g.chance(30) {
			on = conjunction(on, equality(g, ls, rs))
		}
		if g.chance(30) {
			on = conjunction(on, g.rangeCondition(ls, rs))
		}
		return on
	}
	if on := equality(g, ls, rs); on != nil && g.chance(75) {
		if g.chance(30) {
			g.depth += 2 // without subqueries, which stand in inner joins only
			on = conjunction(on, g.condition(both, 1))
			g.depth -= 2
		}
		return on
	}
	g.depth += 2
	defer func() { g.depth -= 2 }()
	return g.condition(both, 2)
}

func equality(g *generator, ls, rs *scope) *Expr {
	for range 10 {
		l := pick(g, ls.columns)
		if r := rs.of(l.Type); len(r) > 0 && !l.Type.unordered() {
			return &Expr{Type: Bool, Skein: "($1 = $2)", Args: []*Expr{l.clone(), pick(g, r).clone()}}
		}
	}
	return nil
}

// large reports that a query reads a large table, or joins much.
func (g *generator) large(q *Query) bool {
	used := make(map[string]bool)
	q.tables(used)
	for _, t := range g.tables {
		if used[t.Name] && t.Large {
			return true
		}
	}
	for _, c := range g.ctes {
		if used[c.name] && c.large {
			return true
		}
	}
	return used[series] || len(used) > 2
}
