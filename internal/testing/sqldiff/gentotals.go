package sqldiff

import "slices"

// keyForms are NULL only if their argument is. They hold no constant that could become a
// parameter, so two copies of one are the same grouping key.
var keyForms = []form{
	{result: Int, params: []Type{Int}, skein: "($1 % 3)"},
	{result: Int, params: []Type{Int}, skein: "($1 / 23)", duck: "($1 // 23)"},
	{result: Big, params: []Type{Int}, skein: "(CAST($1 AS BIGINT) + 23)"},
	{result: Text, params: []Type{Int}, skein: "('S' || $1)"},
	{result: Bool, params: []Type{Int}, skein: "($1 > 23)"},
	{result: Text, params: []Type{Text}, skein: "upper($1)"},
	{result: Bool, params: []Type{Double}, skein: "($1 = CAST('NaN' AS FLOAT8))"},
	{result: Stamp, params: []Type{Date}, skein: "CAST($1 AS TIMESTAMP)"},
}

// keyed applies one of keyForms, if one takes the type.
func (g *generator) keyed(e *Expr) *Expr {
	forms := slices.DeleteFunc(slices.Clone(keyForms), func(f form) bool { return f.params[0] != e.Type })
	if len(forms) == 0 {
		return e
	}
	f := pick(g, forms)
	return &Expr{Type: f.result, Skein: f.skein, Duck: f.duck, Args: []*Expr{e}}
}

// totals groups by sets, mostly of NOT NULL columns and of expressions over them. Such keys are
// NULL only in the rows of totals, and so is what the query computes from them.
func (g *generator) totals(s *Select, sc *scope) {
	keys := slices.DeleteFunc(slices.Clone(sc.columns), func(e *Expr) bool { return e.Type.unordered() || e.Type == Span })
	if declared := slices.DeleteFunc(slices.Clone(keys), func(e *Expr) bool { return !e.NotNull }); len(declared) > 0 && g.chance(80) {
		keys = declared
	}
	s.Items = []*Expr{{Type: Big, Skein: "count(*)", Whole: true}}
	if e := g.aggregate(sc, pick(g, plainTypes)); g.chance(50) {
		s.Items[0] = e
	}
	if len(keys) == 0 {
		return
	}
	s.Grouping = pick(g, []string{"ROLLUP", "CUBE", "GROUPING SETS"})
	out := &scope{outer: sc.outer}
	for range 1 + g.r.IntN(2) {
		key := pick(g, keys).clone()
		if g.chance(35) {
			key = g.keyed(key)
		}
		s.Group, out.columns = append(s.Group, key), append(out.columns, key)
		item := key.clone()
		if g.chance(50) {
			item = g.keyed(item)
		}
		s.Items = append(s.Items, item)
	}
	if g.chance(50) {
		s.Items = append(s.Items, g.expr(out, pick(g, out.columns).Type, 2))
	}
	switch key := pick(g, out.columns); {
	case g.depth < 2 && g.chance(20):
		s.Having = g.quantified(out, key.Type, 2)
	case g.chance(15):
		s.Having = g.condition(out, 2)
	}
}
