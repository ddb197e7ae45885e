package sqldiff

import "strings"

// nullSafeSpellings all mean "$1 IS NOT DISTINCT FROM $2".
var nullSafeSpellings = []string{
	"($1 = $2 OR ($1 IS NULL AND $2 IS NULL))",
	"(($2 IS NULL AND $1 IS NULL) OR $2 = $1)",
	"($1 = $2 OR coalesce($1, $2) IS NULL)",
	"coalesce($1 = $2, $1 IS NULL AND $2 IS NULL)",
	"(CASE WHEN $1 = $2 OR ($1 IS NULL AND $2 IS NULL) THEN 0 ELSE 1 END = 0)",
	"(CASE WHEN $1 IS NULL THEN $2 IS NULL ELSE $1 = $2 END)",
	"(NOT ($1 IS DISTINCT FROM $2))",
}

// nearMisses look like nullSafeSpellings, but differ from them.
var nearMisses = []string{
	"($1 = $2 OR $1 IS NULL OR $2 IS NULL)",
	"($1 = $2 OR $2 IS NULL)",
	"coalesce($1 = $2, $1 IS NULL)",
	"(NOT ($1 <> $2 OR ($1 IS NULL) <> ($2 IS NULL)))",
}

// looseMatch is a join condition that is no conjunction of equalities, but that the optimizer
// turns into keys. It is nil if no types meet.
func (g *generator) looseMatch(ls, rs *scope) *Expr {
	if len(ls.columns) == 0 {
		return nil
	}
	var out *Expr
	for range 1 + g.r.IntN(3) {
		e := equality(g, ls, rs)
		if e == nil {
			return out
		}
		switch n := g.r.IntN(10); {
		case n < 3 || out == nil && n < 5:
			e.Skein = pick(g, nullSafeSpellings)
		case n == 5:
			e.Skein = pick(g, nearMisses)
		}
		if out != nil {
			e = &Expr{Type: Bool, Skein: pick(g, []string{"($1 OR $2)", "($1 OR $2)", "($1 AND $2)"}), Args: []*Expr{out, e}, Lazy: true}
		}
		out = e
	}
	return out
}

// joinOnElements adds a table, and after it the elements of an array of left columns, which
// the table is joined to. It returns nil if it cannot.
func (g *generator) joinOnElements(left *From, ls *scope) (*From, *scope) {
	t, numbers := pick(g, g.tables), ls.named(Int)
	if t.Large || len(numbers) == 0 {
		return nil, nil
	}
	a, u := g.nextAlias(), g.nextAlias()
	rs, element := g.tableScope(t, a), &Expr{Type: Int, Skein: u + ".c1"}
	list := &Expr{Type: Int, Skein: "unnest(ARRAY[$1, $2, 1])", Args: []*Expr{pick(g, numbers).clone(), pick(g, numbers).clone()}, Whole: true}
	f := &From{
		Join:  "JOIN",
		Left:  &From{Join: "CROSS JOIN", Left: left, Right: &From{Table: t.Name, Alias: a}},
		Right: &From{Query: &Query{Select: &Select{Items: []*Expr{list}}, Limit: -1}, Alias: u, Lateral: true},
		On:    &Expr{Type: Bool, Skein: "($1 = $2)", Args: []*Expr{pick(g, rs.of(Int)).clone(), element.clone()}},
	}
	both := &scope{columns: append(rs.columns, element)}
	for _, c := range ls.columns {
		if strings.Contains(c.Skein, ".") { // a merged column might become ambiguous
			both.columns = append(both.columns, c)
		}
	}
	return f, both
}
