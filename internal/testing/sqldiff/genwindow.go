package sqldiff

import (
	"fmt"
	"strings"
)

// groupedWindow adds a window call over the grouped rows.
func (g *generator) groupedWindow(s *Select, sc, out *scope) {
	count := &Expr{Type: Big, Skein: "count(*)", Whole: true}
	if agg := g.aggregate(sc, Int); agg != nil {
		count = agg
	}
	e := &Expr{Type: Big, Whole: true, Args: []*Expr{count}, Skein: "rank() OVER (ORDER BY $1)", Duck: "rank() OVER (ORDER BY $1 NULLS LAST)"}
	switch {
	case g.chance(40):
		e.Skein, e.Duck = "sum(count(*)) OVER (ORDER BY $1)", "CAST(sum(count(*)) OVER (ORDER BY $1 NULLS LAST) AS BIGINT)"
	case len(out.columns) > 0 && g.chance(50):
		e.Skein, e.Duck = "max($1) OVER (PARTITION BY $2)", ""
		e.Type, e.Args = Int, append(e.Args, pick(g, out.columns).clone())
		if count.Type != Int {
			e.Type = Big
		}
	}
	s.Items = append(s.Items, e)
}

// windowed makes a query of window calls.
func (g *generator) windowed(s *Select, sc *scope) {
	for range 1 + g.r.IntN(2) {
		s.Items = append(s.Items, g.expr(sc, g.columnType(sc), 1))
	}
	for range 1 + g.r.IntN(2) {
		window := g.window
		if sc.unique != nil && g.chance(35) {
			window = g.endOfPartition
		}
		s.Items = append(s.Items, window(sc))
	}
}

// window is a window call whose value does not depend on the order of ties.
func (g *generator) window(sc *scope) *Expr {
	plain := &scope{columns: sc.columns}
	arg := func(t Type) *Expr { return g.expr(plain, t, 1) }
	key := func() *Expr {
		for range 10 {
			if c := pick(g, sc.columns); !c.Type.unordered() {
				return c.clone()
			}
		}
		return arg(Int)
	}
	e := &Expr{Whole: true}
	over, overDuck := "", ""
	add := func(text string, arg *Expr) {
		e.Args = append(e.Args, arg)
		place := fmt.Sprintf(text, len(e.Args))
		over, overDuck = over+place, overDuck+place
	}
	total := sc.unique != nil && g.chance(70)
	kind := g.r.IntN(10)
	if total && g.chance(40) {
		kind = 3 + g.r.IntN(2)
	}
	var call string
	switch {
	case total && kind < 5:
		t := g.columnType(sc)
		e.Type = t
		switch kind {
		case 0:
			e.Type, call = Big, "row_number()"
		case 1:
			call = "lag($1)"
			e.Args = []*Expr{arg(t)}
		case 2:
			call = "lead($1, 2, $2)"
			if t == Dec { // of one scale: DuckDB rounds the default to that of the argument
				call = "lead(CAST($1 AS DECIMAL(18,4)), 2, $2)"
			}
			e.Args = []*Expr{arg(t), g.leaf(t)}
		case 3:
			call = "first_value($1)"
			e.Args = []*Expr{arg(t)}
		default:
			call = pick(g, []string{"last_value($1)", "last_value($1)", "nth_value($1, 2)"})
			e.Args = []*Expr{arg(t)}
		}
		if kind > 0 && g.chance(60) {
			call, e.Args[0] = strings.TrimSuffix(call, ")")+" IGNORE NULLS)", g.sparse(e.Args[0], sc)
		}
	case kind < 6:
		e.Type, call = Big, pick(g, []string{"rank()", "dense_rank()", "count(*)"})
	case kind == 6:
		e.Type, call = Approx, pick(g, []string{"percent_rank()", "cume_dist()"})
	case kind == 7:
		e.Type = pick(g, []Type{Int, Date, Text, Dec, Stamp})
		e.Args, call = []*Expr{arg(e.Type)}, pick(g, []string{"min($1)", "max($1)"})
	default:
		e.Type = Big
		e.Args, call = []*Expr{arg(pick(g, []Type{Small, Int}))}, pick(g, []string{"sum($1)", "count($1)"})
	}
	if g.chance(60) {
		add("PARTITION BY $%d ", key())
	}
	keys, numeric := g.windowOrder(sc, total, key, add, &over, &overDuck)
	framed := call[:3] != "row" && call[:3] != "lag" && call[:3] != "lea" && call[:3] != "ran" && call[:3] != "den" && call[:3] != "per" && call[:3] != "cum"
	if framed && g.chance(55) {
		frame := g.frame(keys, total, numeric)
		over, overDuck = over+frame, overDuck+frame
	}
	e.Skein, e.Duck = call+" OVER ("+over+")", call+" OVER ("+overDuck+")"
	if call == "sum($1)" {
		e.Duck = "CAST(" + e.Duck + " AS BIGINT)"
	}
	return e
}

// endOfPartition is the first or the last value of a whole partition. The rows must have a unique key.
func (g *generator) endOfPartition(sc *scope) *Expr {
	value := g.sparse(pick(g, sc.columns).clone(), sc)
	e := &Expr{Type: value.Type, Whole: true, Args: []*Expr{value}}
	over := pick(g, []string{"first_value", "last_value"}) + pick(g, []string{"($1)", "($1 IGNORE NULLS)", "($1 IGNORE NULLS)"}) + " OVER ("
	overDuck := over
	add := func(text string, arg *Expr) {
		e.Args = append(e.Args, arg)
		place := fmt.Sprintf(text, len(e.Args))
		over, overDuck = over+place, overDuck+place
	}
	key := func() *Expr { return pick(g, sc.unique).clone() }
	if ints := sc.of(Int); len(ints) > 0 && g.chance(70) {
		add("PARTITION BY $%d %% 3 ", pick(g, ints).clone())
	}
	g.windowOrder(sc, true, key, add, &over, &overDuck)
	const frame = "ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING)"
	e.Skein, e.Duck = over+frame, overDuck+frame
	return e
}

// sparse makes an expression NULL in many rows.
func (g *generator) sparse(e *Expr, sc *scope) *Expr {
	ints := sc.of(Int)
	if len(ints) == 0 || g.chance(25) {
		return e
	}
	kept := pick(g, []string{"$2 % 3 = 1", "$2 % 4 = 2", "$2 % 2 <> 0"})
	return &Expr{Type: e.Type, Skein: "CASE WHEN " + kept + " THEN $1 END", Args: []*Expr{e, pick(g, ints).clone()}, Lazy: true}
}

// windowOrder adds ORDER BY, total when asked, and reports how many keys it has and whether it is one
// integer, as RANGE with an offset wants.
func (g *generator) windowOrder(sc *scope, total bool, key func() *Expr, add func(string, *Expr), over, overDuck *string) (count int, numeric bool) {
	var keys []*Expr
	if g.chance(70) {
		keys = append(keys, key())
	} else if ints := sc.of(Int); len(ints) > 0 {
		keys = append(keys, pick(g, ints).clone())
	}
	if total {
		keys = append(keys, cloneAll(sc.unique)...)
	}
	for i, k := range keys {
		add([]string{"ORDER BY $%d", ", $%d"}[min(i, 1)], k)
		desc, nulls := g.chance(35), pick(g, []string{"", "", "FIRST", "LAST"})
		*over += direction(desc, nulls, Skein)
		*overDuck += direction(desc, nulls, Duck)
	}
	*over, *overDuck = *over+" ", *overDuck+" "
	return len(keys), len(keys) == 1 && keys[0].Type == Int && !keys[0].Whole
}

// frame draws a frame; ROWS only where the order has no ties.
func (g *generator) frame(keys int, total, numeric bool) string {
	var modes []string
	if keys > 0 {
		modes = append(modes, "GROUPS", "GROUPS")
	}
	if total {
		modes = append(modes, "ROWS", "ROWS")
	}
	if numeric {
		modes = append(modes, "RANGE")
	}
	if len(modes) == 0 {
		return ""
	}
	mode := pick(g, modes)
	if g.chance(35) { // The planner may compute this once per partition.
		return mode + " BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING"
	}
	from := pick(g, []string{"UNBOUNDED PRECEDING", "2 PRECEDING", "1 PRECEDING", "CURRENT ROW", "1 FOLLOWING"})
	to := pick(g, []string{"UNBOUNDED FOLLOWING", "3 FOLLOWING", "CURRENT ROW"})
	if from == "1 FOLLOWING" && to == "CURRENT ROW" {
		to = "2 FOLLOWING"
	}
	exclude := ""
	if g.chance(20) {
		exclude = pick(g, []string{" EXCLUDE CURRENT ROW", " EXCLUDE GROUP", " EXCLUDE TIES"})
		if exclude == " EXCLUDE CURRENT ROW" && !total {
			exclude = " EXCLUDE GROUP"
		}
	}
	return mode + " BETWEEN " + from + " AND " + to + exclude
}
