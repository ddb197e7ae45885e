package sqldiff

import "strings"

// orderedRows makes a correlated query of a value and an integer, and orders it by both.
func (g *generator) orderedRows(outer *scope, t Type) *Query {
	q := g.subquery(outer, []Type{t, Int}, true)
	q.Order, q.OrderUsed = []Order{{Column: 2, Desc: g.chance(50)}, {Column: 1, Desc: g.chance(50)}}, true
	if g.chance(30) {
		q.Limit = 1 + g.r.IntN(4)
	}
	return q
}

// orderedSubquery makes a scalar subquery that relies on the ORDER BY of a derived table or of a
// table function below it. DuckDB promises no such order, so its text repeats the ORDER BY.
func (g *generator) orderedSubquery(outer *scope, t Type) *Expr {
	g.depth++
	defer func() { g.depth-- }()
	e := &Expr{Type: t, Lazy: true}
	var source string
	var order []Order
	if f := g.tableFunction(); f.Order != nil && f.Columns[0] == t && g.chance(60) {
		source, order, e.Args, e.Whole = "$1", f.Order, []*Expr{g.call(f, outer, 0)}, true
	} else {
		e.Sub = g.orderedRows(outer, t)
		source, order = "(#)", e.Sub.Order
	}
	forms := []string{
		"(SELECT @.c1 FROM SOURCE AS @ORDER LIMIT 1)",
		"(SELECT @.c1 FROM SOURCE AS @ORDER LIMIT 1 OFFSET 1)",
		"(SELECT first(@.c1ORDER) FROM SOURCE AS @)",
		"(SELECT (array_agg(@.c1ORDER))[2] FROM SOURCE AS @)",
	}
	if t == Text {
		forms = append(forms, "(SELECT string_agg(@.c1, ','ORDER) FROM SOURCE AS @)")
	}
	a := g.nextAlias()
	text := strings.NewReplacer("@", a, "SOURCE", source).Replace(pick(g, forms))
	by := " ORDER BY " + a + ".c2" + direction(order[0].Desc, "", Duck) + ", " + a + ".c1" + direction(order[1].Desc, "", Duck)
	e.Skein, e.Duck = strings.Replace(text, "ORDER", "", 1), strings.Replace(text, "ORDER", by, 1)
	return e
}
