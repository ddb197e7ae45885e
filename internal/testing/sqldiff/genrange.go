package sqldiff

import "fmt"

// rangeCondition makes inequalities between the columns of two scopes, as a range join serves
// them. It returns nil if no types meet.
func (g *generator) rangeCondition(a, b *scope) *Expr {
	if g.chance(50) {
		a, b = b, a
	}
	for range 8 {
		t := pick(g, a.columns).Type
		xs, ys := a.named(t), b.named(t)
		if len(xs) == 0 || len(ys) == 0 || t.unordered() {
			continue
		}
		less := func() string { return pick(g, []string{"<", "<="}) }
		forms := []string{
			"($1 BETWEEN $2 AND $3)",
			"($1 " + less() + " $2)",
			"($2 " + less() + " $1 AND $1 " + less() + " $3)",
			"($1 " + less() + " $2 AND $3 " + less() + " $4)",
			"($2 " + less() + " $1 AND ($1 " + less() + " $3 OR $3 IS NULL))",
		}
		if t == Int || t == Dec || t == Date {
			n := g.r.IntN(6)
			forms = append(forms, fmt.Sprintf("($1 BETWEEN $2 - %d AND $2 + %d)", n, g.r.IntN(6)), fmt.Sprintf("(abs($1 - $2) %s %d)", less(), n))
		}
		args := []*Expr{pick(g, xs).clone(), pick(g, ys).clone(), pick(g, ys).clone(), pick(g, xs).clone()}
		return &Expr{Type: Bool, Skein: pick(g, forms), Args: args}
	}
	return nil
}
