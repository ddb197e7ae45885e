package sqldiff

import "fmt"

// firstRanks makes a query that keeps the first rows of each partition. It returns false if the
// rows have no columns to rank by.
func (g *generator) firstRanks(s *Select, sc *scope) bool {
	var keys []*Expr
	for _, c := range sc.columns {
		if !c.Type.unordered() {
			keys = append(keys, c)
		}
	}
	if len(keys) == 0 {
		return false
	}
	key := func() *Expr { return pick(g, keys).clone() }
	rank, over, overDuck := &Expr{Type: Big, Whole: true}, "", ""
	add := func(text string, arg *Expr) {
		rank.Args = append(rank.Args, arg)
		place := fmt.Sprintf(text, len(rank.Args))
		over, overDuck = over+place, overDuck+place
	}
	call, total := pick(g, []string{"rank()", "dense_rank()"}), sc.unique != nil && g.chance(50)
	if total {
		call = "row_number()"
	}
	if g.chance(85) {
		add("PARTITION BY $%d ", key())
	}
	g.windowOrder(sc, total, key, add, &over, &overDuck)
	rank.Skein, rank.Duck = call+" OVER ("+over+")", call+" OVER ("+overDuck+")"

	ranked := &Select{From: s.From, Where: s.Where, Items: []*Expr{rank, key(), key()}}
	a := g.nextAlias()
	*s = Select{From: &From{Query: &Query{Select: ranked, Limit: -1}, Alias: a}}
	for i, e := range ranked.Items {
		s.Items = append(s.Items, &Expr{Type: e.Type, Skein: fmt.Sprintf("%s.c%d", a, i+1)})
	}
	limit := pick(g, []string{"($1 = 1)", "($1 = 2)", "($1 <= 3)", "(3 > $1)"})
	s.Where = &Expr{Type: Bool, Skein: limit, Args: []*Expr{s.Items[0].clone()}}
	return true
}

// picked makes an aggregate that returns the value of one row, chosen by a unique key.
func (g *generator) picked(value, key *Expr) *Expr {
	e := &Expr{Type: value.Type, Whole: true, Args: []*Expr{value, key.clone()}}
	e.Skein = pick(g, []string{"arg_min($1, $2)", "arg_max($1, $2)", "first($1 ORDER BY $2 DESC)", "last($1 ORDER BY $2 DESC)"})
	return e
}
