package views

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// kind is a type with few values, so that rows often meet in joins and groups. No expression
// on them fails or depends on the order of rows. In a template, @ stands for an operand.
type kind struct {
	name       string
	values     []string
	functions  []string // templates that return this kind
	aggregates []string // likewise
	number     string   // a template that returns an integer

	// ambiguous is set if equal values can differ, or if the type has no equality. A query
	// must not show which of them represents a group.
	ambiguous bool
	canonical string // a template with one result for all equal values, if there is one
}

var (
	integers = &kind{name: "int", values: []string{"0", "1", "2", "3", "4", "5", "-1", "-2"}, number: "(@ % 3)",
		functions:  []string{"(@ + 1)", "(@ % 4)", "abs(@)"},
		aggregates: []string{"sum(@)", "sum(@)", "sum(@)", "min(@)", "max(@)", "sum(DISTINCT @)", "bit_xor(@::bigint)", "quantile_disc(@, 0.5)"}}
	decimals = &kind{name: "numeric(9,2)", values: []string{"0", "0.01", "1", "-1", "2.5", "1234.56"}, number: "sign(@)::int",
		functions: []string{"(- @)", "abs(@)"}, aggregates: []string{"sum(@)", "sum(@)", "max(@)"}}
	// Sums of these floats are exact in any order, but cannot be undone by a subtraction.
	floats = &kind{name: "float8", values: []string{"0.25", "1", "-1", "1.5", "8", "NaN", "Infinity"}, number: "(@ > 1)::int",
		functions: []string{"(@ * 2)"}, aggregates: []string{"sum(@)", "min(@)", "max(@)"}}
	inexact = &kind{name: "float8", values: []string{"0", "-0", "0.1"}, number: "(@ = 0)::int", ambiguous: true, canonical: "abs(@)"}
	texts   = &kind{name: "text", values: []string{"", "a", "A", "a ", "é", "null", "a text that is longer than a prefix"}, number: "length(@)",
		functions: []string{"lower(@)", "left(@, 1)", "concat(@, 'a')"}, aggregates: []string{"min(@)", "max(@)"}}
	arrays = &kind{name: "int[]", values: []string{"{}", "{1}", "{1,2}", "{NULL}", "{1,NULL}"}, number: "cardinality(@)"}

	kinds = []*kind{integers, decimals, floats, inexact, texts, arrays,
		{name: "boolean", values: []string{"true", "false"}, number: "@::int", functions: []string{"(NOT @)"}, aggregates: []string{"bool_and(@)", "bool_or(@)"}},
		{name: "date", values: []string{"1969-12-31", "2024-02-29", "2024-03-01"}, number: "extract(month FROM @)::int", functions: []string{"(@ + 1)"}, aggregates: []string{"max(@)"}},
		{name: "timestamptz", values: []string{"2024-03-01 00:00Z", "2024-03-01 23:59:59.999999Z", "infinity"}, number: "isfinite(@)::int",
			functions: []string{"date_trunc('day', @)"}, aggregates: []string{"min(@)"}},
		{name: "interval", values: []string{"1 day", "24 hours", "1 second"}, number: "extract(day FROM @)::int", aggregates: []string{"sum(@)"}, ambiguous: true, canonical: "justify_hours(@)"},
		{name: "char(3)", values: []string{"", "a", "abc"}, number: "length(@)"},
		{name: "bytea", values: []string{`\x`, `\x00`, `\xff00`}, number: "length(@)"},
		{name: "uuid", values: []string{"00000000-0000-0000-0000-000000000000", "ffffffff-0000-0000-0000-000000000001"}, number: "ascii(@::text)"},
		{name: "mood", values: []string{"sad", "calm", "glad"}, number: "length(@::text)", aggregates: []string{"max(@)"}},
		{name: "jsonb", values: []string{"null", `{"a": 1}`, `{"a": 2}`, "[]"}, number: "(@ ->> 'a')::int"},
		{name: "json", values: []string{"null", `{"a":1}`, `{"a": 1}`}, number: "length(@::text)", ambiguous: true},
	}
)

type expression struct {
	sql  string
	kind *kind
}

func (e expression) apply(template string, result *kind) expression {
	return expression{strings.ReplaceAll(template, "@", e.sql), result}
}

func list(expressions []expression) string {
	var parts []string
	for _, e := range expressions {
		parts = append(parts, e.sql)
	}
	return strings.Join(parts, ", ")
}

type generator struct {
	*rand.Rand
	tables  []*table
	views   []*relation
	counter int // for unique names and keys
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) next() int {
	g.counter++
	return g.counter
}

func (g *generator) constant(k *kind) string {
	return fmt.Sprintf("'%s'::%s", pick(g, k.values...), k.name)
}

func (g *generator) value(k *kind) string {
	if g.oneIn(6) {
		return "NULL::" + k.name
	}
	return g.constant(k)
}

// ofKind prefers a column, and otherwise derives a value from one.
func (g *generator) ofKind(columns []expression, k *kind) expression {
	for _, i := range g.Perm(len(columns)) {
		if columns[i].kind == k {
			return columns[i]
		}
	}
	if c := pick(g, columns...); k == integers {
		return c.apply(c.kind.number, k)
	}
	return expression{fmt.Sprintf("(CASE WHEN %s THEN %s ELSE %s END)", g.condition(columns), g.constant(k), g.value(k)), k}
}

func (g *generator) scalar(columns []expression) expression {
	c := pick(g, columns...)
	switch n := g.IntN(14); {
	case n == 0:
		return c.apply(c.kind.number, integers)
	case n == 1:
		return c.apply("coalesce(@, "+g.constant(c.kind)+")", c.kind)
	case n == 2:
		return c.apply("(CASE WHEN "+g.condition(columns)+" THEN @ END)", c.kind)
	case n <= 4 && c.kind.functions != nil:
		return c.apply(pick(g, c.kind.functions...), c.kind)
	}
	return c
}

// key returns an expression whose equal values are identical.
func (g *generator) key(columns []expression) expression {
	e := g.scalar(columns)
	if e.kind.ambiguous {
		return e.apply(e.kind.number, integers)
	}
	return e
}

// some returns between one and most expressions.
func (g *generator) some(most int, columns []expression, one func([]expression) expression) (out []expression) {
	for range 1 + g.IntN(most) {
		out = append(out, one(columns))
	}
	return out
}

func (g *generator) condition(columns []expression) string {
	e := g.key(columns)
	switch g.IntN(7) {
	case 6:
		return g.period(columns)
	case 0:
		return e.sql + " IS NOT NULL"
	case 1:
		return fmt.Sprintf("(%s IS NULL OR %s)", e.sql, g.condition(columns))
	case 2:
		return fmt.Sprintf("%s %s %s", g.ofKind(columns, integers).sql, pick(g, ">", "<="), pick(g, "1", "2", "3"))
	case 3:
		return g.ofKind(columns, integers).sql + " % 3 IN (0, 1)"
	}
	return fmt.Sprintf("(%s %s %s)", e.sql, pick(g, "<>", "IS DISTINCT FROM"), g.constant(e.kind))
}

func (g *generator) filter(columns []expression) string {
	if g.oneIn(5) {
		return " FILTER (WHERE " + g.condition(columns) + ")"
	}
	return ""
}

// additive returns an aggregate that can be maintained from differences alone.
func (g *generator) additive(columns []expression) expression {
	e, filter := g.ofKind(columns, pick(g, integers, integers, decimals)), g.filter(columns)
	switch g.IntN(5) {
	case 0:
		return expression{"count(*)" + filter, integers}
	case 1:
		return g.scalar(columns).apply("count(@)"+filter, integers)
	case 2:
		return e.apply("(avg(@)"+filter+")::float8", inexact)
	}
	return e.apply("sum(@)"+filter, e.kind)
}

func (g *generator) aggregate(columns []expression) expression {
	switch e, n := g.scalar(columns), g.IntN(9); {
	case n == 0:
		return g.key(columns).apply("count(DISTINCT @)", integers)
	case n == 1:
		return g.ofKind(columns, texts).apply("left(md5(string_agg(@, '/' ORDER BY @)), 4)", texts)
	case n == 2:
		return g.ofKind(columns, integers).apply("(array_agg((@ % 9)::int ORDER BY @))[1:3]", arrays)
	case n < 8 && e.kind.aggregates != nil:
		return e.apply(pick(g, e.kind.aggregates...)+g.filter(columns), e.kind)
	}
	return g.additive(columns)
}
