package views

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// storage says how other queries refer to a relation.
type storage int

const (
	subquery storage = iota
	plainView
	materializedView
	baseTable
)

// relation is a node of a query. Its columns are named c0, c1 and so on.
type relation struct {
	storage storage
	name    string
	text    string // with $0 and $1 for the inputs
	inputs  []*relation
	kinds   []*kind
	rows    int // an estimate, which keeps joins small
}

// query returns the SQL of the relation. With a time, it reads all stored rows and the clock as of then.
func (r *relation) query(asOf string) string { return r.queryAt(asOf, asOf) }

// queryAt is query with a time of its own for the clock.
func (r *relation) queryAt(asOf, now string) string {
	text := r.text
	if now != "" {
		text = strings.ReplaceAll(text, "now()", "'"+now+"'::timestamptz")
	}
	for i, in := range r.inputs {
		from := in.name
		if in.storage == subquery || in.storage == plainView && now != "" {
			from = "(" + in.queryAt(asOf, now) + ")"
		} else if asOf != "" {
			from += " AS OF SYSTEM TIME '" + asOf + "'"
		}
		text = strings.ReplaceAll(text, fmt.Sprint("$", i), from)
	}
	return text
}

// beneath lists the relations that the query reads. It does not look into materialized views.
// Each relation follows its inputs.
func (r *relation) beneath() (out []*relation) {
	for _, in := range r.inputs {
		if in.storage != materializedView {
			out = append(out, in.beneath()...)
		}
		out = append(out, in)
	}
	return out
}

func (r *relation) columns(alias string) (out []expression) {
	for i, k := range r.kinds {
		out = append(out, expression{fmt.Sprintf("%s.c%d", alias, i), k})
	}
	return out
}

func selection(output []expression, rest string, rows int, inputs ...*relation) *relation {
	r := &relation{inputs: inputs, rows: rows}
	var items []string
	for i, e := range output {
		items, r.kinds = append(items, fmt.Sprintf("%s AS c%d", e.sql, i)), append(r.kinds, e.kind)
	}
	r.text = "SELECT " + strings.Join(items, ", ") + " FROM " + rest
	return r
}

var (
	sorts     = regexp.MustCompile(`DISTINCT ON|LIMIT|OFFSET|FETCH`)
	seesOrder = regexp.MustCompile(`DISTINCT ON|PARTITION BY|arg_m`)
)

// mayInheritOrder reports whether the query may break ties by the order of a subquery, which is refused.
func (r *relation) mayInheritOrder() bool {
	if slices.ContainsFunc(r.inputs, (*relation).mayInheritOrder) {
		return true
	}
	return seesOrder.MatchString(r.text) &&
		slices.ContainsFunc(r.beneath(), func(in *relation) bool { return in.storage < materializedView && sorts.MatchString(in.text) })
}

const maxEstimatedRows = 1500

func (g *generator) query(depth int) *relation {
	for {
		form := pick(g, g.projection, g.join, g.join, g.join, g.union, g.distinct, g.grouping, g.grouping, g.grouping, g.window, g.nested,
			g.limited, g.firstRanks, g.totals)
		if r := form(depth - 1); r.rows <= maxEstimatedRows && !r.mayInheritOrder() {
			return r
		}
	}
}

func (g *generator) input(depth int) *relation {
	if depth == 0 || g.oneIn(5) {
		if len(g.views) > 0 && g.oneIn(6) {
			return pick(g, g.views...)
		}
		return &pick(g, g.tables...).relation
	}
	r := g.query(depth)
	if g.oneIn(6) {
		r.storage, r.name = plainView, fmt.Sprint("p", g.next())
	}
	return r
}

func (g *generator) where(columns []expression) string {
	if g.oneIn(4) {
		return " WHERE " + g.condition(columns)
	}
	return ""
}

func (g *generator) projection(depth int) *relation {
	in := g.input(depth)
	columns, k := in.columns("a"), pick(g, kinds...)
	output := append(g.some(5, columns, g.scalar), expression{g.value(k), k})
	if g.oneIn(4) {
		return selection(append(output, g.ofKind(columns, arrays).apply("unnest(@)", integers)), "$0 AS a", 2*in.rows, in)
	}
	return selection(output, "$0 AS a WHERE "+g.condition(columns), in.rows, in)
}

func (g *generator) join(depth int) *relation {
	inputs, with, from := []*relation{g.input(depth), g.input(depth)}, "", "$0 AS a %s $1 AS b ON %s"
	if g.oneIn(8) {
		inputs, with, from = inputs[:1], "WITH w AS (SELECT * FROM $0 AS a) ", "w AS a %s w AS b ON %s"
	}
	left, right := inputs[0], inputs[len(inputs)-1]
	a, b := left.columns("a"), right.columns("b")
	both, rows := slices.Concat(a, b), left.rows*right.rows/5
	key := pick(g, g.ofKind(a, integers), g.key(a))
	on := key.sql + pick(g, " = ", " = ", " = ", " IS NOT DISTINCT FROM ") + g.ofKind(b, key.kind).sql
	second := g.ofKind(a, integers).sql + pick(g, " = ", " < ") + g.ofKind(b, integers).sql
	switch g.IntN(8) {
	case 0, 1, 2:
		on, rows = on+" AND "+second, rows/3
	case 3:
		on += " AND " + g.condition(both)
	case 4:
		on, rows = pick(g, second, on+" OR "+second), rows*3
	}
	kind, where := pick(g, "JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"), g.where(both)
	if kind == "LEFT JOIN" && g.oneIn(6) {
		where = " WHERE " + pick(g, b...).sql + " IS NULL"
	}
	output := append(g.some(3, a, g.scalar), g.some(3, b, g.scalar)...)
	r := selection(output, fmt.Sprintf(from, kind, on)+where, max(rows, left.rows, right.rows), inputs...)
	r.text = with + r.text
	return r
}

func (g *generator) union(depth int) *relation {
	left, right := g.input(depth), g.input(depth)
	a, b := left.columns("a"), right.columns("b")
	operator, first := "UNION ALL", g.some(4, a, g.scalar)
	if g.oneIn(2) {
		operator, first = pick(g, "UNION", "INTERSECT", "EXCEPT", "INTERSECT ALL", "EXCEPT ALL"), g.some(3, a, g.key)
	}
	var second []expression
	for _, e := range first {
		second = append(second, g.ofKind(b, e.kind))
	}
	return selection(first, fmt.Sprintf("$0 AS a%s %s SELECT %s FROM $1 AS b%s", g.where(a), operator, list(second), g.where(b)), left.rows+right.rows, left, right)
}

func (g *generator) distinct(depth int) *relation {
	in := g.input(depth)
	columns := in.columns("a")
	output, head, rest := g.some(3, columns, g.key), "SELECT DISTINCT", "$0 AS a"+g.where(columns)
	if g.oneIn(3) {
		head, rest = head+" ON ("+output[0].sql+")", rest+" ORDER BY "+list(output)
	}
	r := selection(output, rest, min(in.rows, 40), in)
	r.text = strings.Replace(r.text, "SELECT", head, 1)
	return r
}

func (g *generator) grouping(depth int) *relation {
	in := g.input(depth)
	columns, aggregate := in.columns("a"), pick(g, g.additive, g.aggregate, g.maintained, g.maintained)
	rest, output, rows := "$0 AS a"+g.where(columns), g.some(3, columns, aggregate), 1
	if !g.oneIn(7) {
		keys := g.some(2, columns, g.key)
		output = append(output, keys[pick(g, 0, 0, 0, 1):]...) // Without a key, groups can give equal rows.
		if c := pick(g, columns...); c.kind.canonical != "" {
			keys, output = append(keys, c), append(output, c.apply(c.kind.canonical, c.kind))
		}
		rest, rows = rest+" GROUP BY "+fmt.Sprintf(pick(g, "%s", "%s", "%s", "%s", "ROLLUP (%s)"), list(keys)), min(in.rows, 25)
	}
	if g.oneIn(3) {
		rest += " HAVING " + pick(g, "count(*) > 1", "count(*) % 2 = 1", g.condition([]expression{aggregate(columns)}))
	}
	return selection(output, rest, rows, in)
}

func (g *generator) window(depth int) *relation {
	in := g.input(depth)
	columns := in.columns("a")
	keys, number := g.some(2, columns, g.key), g.ofKind(columns, integers)
	over := " OVER (PARTITION BY " + list(keys) + " ORDER BY @" + pick(g, "", " DESC", " NULLS FIRST")
	output := append(keys, number)
	if g.oneIn(2) { // These tell ties apart, so tied rows must be equal in all other output columns.
		call := pick(g, "row_number()"+over, "lag(@)"+over, "sum(@)"+over+" ROWS 2 PRECEDING")
		output = append(output, number.apply(call+")", integers))
	} else {
		output = append(output, g.scalar(columns), number.apply(pick(g, "rank()", "dense_rank()", "sum(@)")+over+")", integers))
		if g.oneIn(2) {
			output = append(output, g.key(columns).apply("count(*) OVER (PARTITION BY @)", integers))
		}
	}
	return selection(output, "$0 AS a"+g.where(columns), in.rows, in)
}

// nested has a subquery in a condition or in the select list.
func (g *generator) nested(depth int) *relation {
	outer, inner := g.input(depth), g.input(depth)
	a, b := outer.columns("a"), inner.columns("b")
	key := pick(g, g.ofKind(a, integers), g.key(a))
	match, output, rest := g.ofKind(b, key.kind).sql, g.some(4, a, g.scalar), "$0 AS a"
	correlated := " FROM $1 AS b WHERE " + match + pick(g, " = ", " = ", " = ", " < ") + key.sql + ")"
	test := pick(g, "", "NOT ") + pick(g, "EXISTS (SELECT 1"+correlated, key.sql+" IN (SELECT "+match+" FROM $1 AS b WHERE "+g.condition(b)+")")
	switch g.IntN(4) {
	case 0:
		call := g.aggregate(b)
		output = append(output, call.apply("(SELECT @"+pick(g, correlated, correlated, " FROM $1 AS b)"), call.kind))
	case 1:
		output = append(output, expression{"(" + test + ")::int", integers})
	default:
		rest += " WHERE " + test
	}
	return selection(output, rest, outer.rows, outer, inner)
}
