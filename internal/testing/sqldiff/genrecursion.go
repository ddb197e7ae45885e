package sqldiff

import (
	"fmt"
	"slices"
)

// series is the source of a recursion whose rounds are large enough to collide in a hash table.
const series = "generate_series(1, 150)"

// recursion makes the query of a WITH RECURSIVE. Either its second column counts a few rounds,
// or UNION ends it when its few values repeat. The seed may refer to the scope around, if there is one.
func (g *generator) recursion(name string, around *scope) *Query {
	seed := g.recursionSeed(around)
	r := g.nextAlias()
	own := outputScope(r, (&Query{Select: seed}).types())
	step := &Select{From: &From{Table: name, Alias: r}, Items: cloneAll(own.columns)}
	op := pick(g, []string{"UNION", "UNION", "UNION ALL"})

	value, modulus := own.columns[0], pick(g, []int{13, 101, 1009})
	step.Items[0] = &Expr{Type: value.Type, Skein: fmt.Sprintf("((%s %% 1009 * 31 + 7) %% %d)", value.Skein, modulus)}
	if op == "UNION" && modulus < 1000 && g.chance(30) {
		return recursive(op, seed, step)
	}
	step.Items[1] = &Expr{Type: Int, Skein: "(" + r + ".c2 + 1)"}
	sc := own
	switch t := g.smallTable(); {
	case t.Key && g.chance(40): // A row of the last round meets at most one row of the table.
		b := g.nextAlias()
		joined := g.tableScope(t, b)
		step.From = &From{Join: pick(g, []string{"JOIN", "LEFT JOIN"}), Left: step.From, Right: &From{Table: t.Name, Alias: b}}
		step.From.On = &Expr{Type: Bool, Skein: fmt.Sprintf("(%s = %s.id)", value.Skein, b)}
		step.Items[0] = cast(pick(g, joined.of(Int)).clone(), value.Type)
		sc = &scope{columns: slices.Concat(own.columns, joined.columns)}
	case op == "UNION" && g.chance(30): // Each row is found twice.
		step.From = &From{Join: "CROSS JOIN", Left: step.From, Right: &From{Table: "(VALUES (1), (2))", Alias: g.nextAlias()}}
	}
	if len(step.Items) > 2 && g.chance(50) {
		step.Items[2] = cast(g.expr(sc, step.Items[2].Type, 1), step.Items[2].Type)
	}
	step.Where = &Expr{Type: Bool, Skein: fmt.Sprintf("(%s.c2 < %d)", r, 1+g.r.IntN(4)), Whole: true, Bound: true}
	if g.chance(20) {
		step.Where.Skein, step.Where.Args = "("+step.Where.Skein+" AND $1)", []*Expr{g.condition(sc, 1)}
	}
	return recursive(op, seed, step)
}

// recursionSeed selects an integer, the round 0, and often a third value. Their types decide which
// hash table UNION uses.
func (g *generator) recursionSeed(around *scope) *Select {
	a := g.nextAlias()
	from, sc := &From{Table: series, Alias: a + "(c1)"}, &scope{columns: []*Expr{{Type: Big, Skein: "CAST(" + a + ".c1 AS BIGINT)"}}}
	value := sc.columns[0].clone()
	seed := &Select{From: from}
	if around != nil || g.chance(50) {
		t := g.smallTable()
		seed.From, sc = &From{Table: t.Name, Alias: a}, g.tableScope(t, a)
		if g.nest(30) {
			seed.From, sc, _ = g.nestedSource(a)
		}
		value, seed.Where = g.expr(sc, Int, 0), g.correlate(around, sc)
		if g.chance(40) {
			seed.Where = conjunction(seed.Where, g.condition(sc, 1))
		}
	}
	seed.Items = []*Expr{cast(value, pick(g, []Type{Int, Big})), {Type: Int, Skein: "0"}}
	if g.chance(50) {
		t := pick(g, plainTypes)
		seed.Items = append(seed.Items, cast(g.expr(sc, t, 1), t))
	}
	return seed
}

func recursive(op string, seed, step *Select) *Query {
	return &Query{Set: &SetOp{op, &Query{Select: seed, Limit: -1}, &Query{Select: step, Limit: -1}}, Limit: -1}
}

func cast(e *Expr, to Type) *Expr {
	return &Expr{Type: to, Skein: "CAST($1 AS " + to.String() + ")", Args: []*Expr{e}, Whole: true}
}
