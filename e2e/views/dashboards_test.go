package views

import (
	"fmt"
	"slices"
	"strings"
)

// period returns a condition on the clock. Its bounds jump between any two refreshes, in either direction, so that
// rows cross them without a wait.
func (g *generator) period(columns []expression) string {
	const bound = "(extract(microseconds FROM now())::int % 7 - 2)"
	template := pick(g, "(@ > #)", "(# >= @)", "(@ BETWEEN # AND # + 3)", "(@ <> #)", "(# - @ < 2)", "(@ < nullif(#, 1))", "(abs(@ - #) > 1)",
		"(@ <> ALL (ARRAY[#, 1]))", "(DATE '2024-01-01' + (@ % 9)::int < now()::date)")
	return g.ofKind(columns, integers).apply(strings.ReplaceAll(template, "#", bound), nil).sql
}

// order sorts by all keys.
func (g *generator) order(keys []expression) string {
	var items []string
	for _, k := range keys {
		items = append(items, k.sql+pick(g, "", " DESC", " NULLS FIRST", " DESC NULLS LAST"))
	}
	return " ORDER BY " + strings.Join(items, ", ")
}

// limited returns a top N. Unless it keeps all tied rows, they are equal.
func (g *generator) limited(depth int) *relation {
	in := g.input(depth)
	columns, count := in.columns("a"), pick(g, 1, 2, 5, 12)
	keys := g.some(3, columns, g.key)
	rest := "$0 AS a" + g.where(columns) + g.order(keys)
	if g.oneIn(4) {
		return selection(append(keys, g.scalar(columns)), fmt.Sprintf("%s FETCH FIRST %d ROWS WITH TIES", rest, count), in.rows, in)
	}
	limit := pick(g, " LIMIT %d", " LIMIT %d", " LIMIT %d OFFSET 2", " OFFSET %d", " LIMIT %d - 1", " OFFSET %d - 1")
	return selection(keys[g.IntN(len(keys)):], rest+fmt.Sprintf(limit, count), in.rows, in)
}

// firstRanks keeps the first rows of each partition.
func (g *generator) firstRanks(depth int) *relation {
	in := g.input(depth)
	columns, function := in.columns("a"), pick(g, "row_number", "row_number", "rank", "dense_rank")
	keys, order := g.some(2, columns, g.key), g.some(2, columns, g.key)
	rank := expression{function + "() OVER (" + pick(g, "", "PARTITION BY "+keys[0].sql, "PARTITION BY "+list(keys)), integers}
	if function == "row_number" {
		rank.sql += g.order(slices.Concat(order, keys)) + ")"
	} else {
		rank.sql, keys = rank.sql+g.order(order)+")", append(keys, g.scalar(columns))
	}
	ranked := selection(slices.Concat([]expression{rank}, keys, order), "$0 AS a"+g.where(columns), in.rows, in)
	return selection(ranked.columns("a")[g.IntN(2):], "$0 AS a WHERE a.c0 "+pick(g, "= 1", "= 2", "<= 3", "< 3", "BETWEEN 2 AND 4"), in.rows, ranked)
}

// totals has a window without partitions over groups.
func (g *generator) totals(depth int) *relation {
	in := g.input(depth)
	columns := in.columns("a")
	key, total := g.key(columns), g.ofKind(columns, integers).apply("sum(@)", integers)
	window := pick(g, "sum(@) OVER ()", "rank() OVER (ORDER BY @ DESC)", "sum(@) OVER (ORDER BY "+key.sql+")", "lag(@) OVER (ORDER BY "+key.sql+")")
	return selection([]expression{key, total, total.apply(window, integers)}, "$0 AS a"+g.where(columns)+" GROUP BY 1", min(in.rows, 25), in)
}

// maintained returns an aggregate that needs no rescan while its group keeps its extremes.
func (g *generator) maintained(columns []expression) expression {
	value, filter := g.key(columns), g.filter(columns)
	ordered := g.ofKind(columns, pick(g, integers, integers, decimals, floats, texts))
	switch g.IntN(8) {
	case 0, 1:
		return ordered.apply(pick(g, "min(@)", "max(@)")+filter, ordered.kind)
	case 2:
		return value.apply("count(DISTINCT @)"+filter, integers)
	case 3: // The key decides the value, so ties do not show.
		return ordered.apply(pick(g, "arg_min", "arg_max")+"(nullif("+ordered.kind.number+", 1), @)"+filter, integers)
	case 4:
		return value.apply("arg_max(@, "+ordered.sql+" ORDER BY @)"+filter, value.kind)
	case 5:
		return value.apply(pick(g, "first(@", "last(@")+g.order([]expression{ordered, value})+")"+filter, value.kind)
	}
	return g.additive(columns)
}
