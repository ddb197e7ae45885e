// Package relations draws random queries over small tables, for tests that compare the
// answers of one plan with those of another.
package relations

import (
	"fmt"
	"strings"

	"pgregory.net/rapid"
)

// Rows is how many rows each table has.
const Rows = 24

// Table is one that queries read. It has the columns id, k and v, of which k and v may
// be NULL.
type Table struct {
	Name    string
	columns string
	key     string // what it is partitioned by
	seed    int
}

// Tables returns all tables. Their keys differ in type and place, so that some joins find
// their rows next to each other and others do not.
func Tables() []Table {
	return []Table{
		{"a", "id bigint NOT NULL, k bigint, v bigint", "id", 0},
		{"b", "id bigint NOT NULL, k bigint, v bigint", "k", 1},
		{"c", "id bigint NOT NULL, k bigint, v bigint", "v", 2},
		{"d", "id integer NOT NULL, k text, v bigint", "k", 3},
		{"e", "id bigint NOT NULL, k text, v integer", "k, id", 4},
	}
}

// Create is the statement that creates the table, with further options.
func (t Table) Create(options string) string {
	return fmt.Sprintf("CREATE TABLE %s (%s) PARTITION BY HASH (%s)%s;", t.Name, t.columns, t.key, options)
}

// Value returns the number in a column and row, or false for NULL. A text column holds its digits. Keys are far apart,
// so that a repartition keeps few of them together.
func (t Table) Value(column, row int) (number int, ok bool) {
	different := []int{Rows, 12, 7}[column]
	return (row*5 + t.seed) % different * 97, column == 0 || (row+t.seed)%11 > 0
}

// Insert is the statement that fills the table.
func (t Table) Insert() string {
	rows := make([]string, Rows)
	for row := range rows {
		values := make([]string, 3)
		for column := range values {
			values[column] = "NULL"
			if number, ok := t.Value(column, row); ok {
				values[column] = fmt.Sprintf("'%d'", number)
			}
		}
		rows[row] = "(" + strings.Join(values, ", ") + ")"
	}
	return fmt.Sprintf("INSERT INTO %s VALUES %s", t.Name, strings.Join(rows, ", "))
}

// Draw generates a query with the integer columns id, k and v, and the text column t. Its rows are deterministic, but
// not their order. depth bounds the nesting of operators.
func Draw(r *rapid.T, depth int) string {
	if depth == 0 {
		table := rapid.SampledFrom([]string{
			"SELECT id, k, v, k::text AS t FROM a", "SELECT id, k, v, v::text AS t FROM b", "SELECT id, k, v, id::text AS t FROM c",
			"SELECT id, v AS k, v, k AS t FROM d", "SELECT id, v AS k, v, k AS t FROM e",
		}).Draw(r, "table")
		// A join with few or no rows makes exchanges wait for dynamic filters.
		return table + rapid.SampledFrom([]string{"", "", " WHERE id = 97", " WHERE v = 194"}).Draw(r, "rows")
	}
	left := Draw(r, depth-1)
	right := func() string { return Draw(r, rapid.IntRange(0, depth-1).Draw(r, "depth")) }
	// Low numbers are drawn more often.
	switch rapid.IntRange(0, 14).Draw(r, "operation") {
	case 2:
		not, key := rapid.SampledFrom([]string{"", "NOT "}).Draw(r, "not"), key(r)
		further := rapid.SampledFrom([]string{"", " AND x.id <> y.id", " AND x.v < y.k"}).Draw(r, "further condition")
		return fmt.Sprintf("SELECT id, k, v, t FROM (%s) AS x WHERE %sEXISTS (SELECT 1 FROM (%s) AS y WHERE %s = %s%s)", left, not, right(), key("x."), key("y."), further)
	case 3:
		// The order leaves only the choice among identical rows open.
		order := rapid.SampledFrom([]string{"", "k, ", "v DESC, ", "t NULLS FIRST, "}).Draw(r, "order")
		return fmt.Sprintf("SELECT id, k, v, t FROM (%s) AS x ORDER BY %sid, k, v, t LIMIT %d OFFSET %d", left, order, limit(r), rapid.IntRange(0, Rows/2).Draw(r, "offset"))
	case 4:
		return fmt.Sprintf("SELECT %s AS id, count(*) AS k, max(v) AS v, min(t) AS t FROM (%s) AS x GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT %d", number(r, "x."), left, limit(r))
	case 5:
		key := key(r)
		return fmt.Sprintf("SELECT id, k, v, t FROM (%s) AS x WHERE %s IN (SELECT %s FROM (%s) AS y) OR v = 97", left, key("x."), key("y."), right())
	case 6:
		return fmt.Sprintf("SELECT min(id) AS id, max(k) AS k, count(DISTINCT t) AS v, min(t) AS t FROM (%s) AS x GROUP BY %s", left, key(r)("x."))
	case 7, 8:
		operator := rapid.SampledFrom([]string{"UNION ALL", "UNION", "INTERSECT", "EXCEPT", "INTERSECT ALL", "EXCEPT ALL"}).Draw(r, "set operation")
		return fmt.Sprintf("SELECT id, k, v, t FROM ((%s) %s (%s)) AS x", left, operator, right())
	case 9:
		call := rapid.SampledFrom([]string{"count(*) OVER (PARTITION BY %s)", "row_number() OVER (PARTITION BY %s ORDER BY id, k, v, t)"}).Draw(r, "window")
		return fmt.Sprintf("SELECT id, k, "+call+" AS v, t FROM (%s) AS x", key(r)("x."), left)
	case 10:
		return fmt.Sprintf("SELECT %s AS id, k, count(DISTINCT v) AS v, min(t) AS t FROM (%s) AS x GROUP BY 1, 2", number(r, "x."), left)
	case 11:
		return fmt.Sprintf("SELECT min(id) AS id, %s AS k, count(*) AS v, max(t) AS t FROM (%s) AS x GROUP BY 2", number(r, "x."), left)
	case 12:
		return fmt.Sprintf("SELECT DISTINCT %s AS id, k, 97 AS v, t FROM (%s) AS x", number(r, "x."), left)
	case 13:
		return fmt.Sprintf("SELECT id, k, v, t FROM (%s) AS x WHERE %s = %d", left, number(r, "x."), 97*rapid.IntRange(0, 6).Draw(r, "value"))
	case 14:
		// Any rows will do: only their number is certain.
		return fmt.Sprintf("SELECT count(*) AS id, 97 AS k, count(*) AS v, '97' AS t FROM (SELECT id FROM (%s) AS x LIMIT %d) AS x", left, limit(r))
	}
	return join(r, left, right())
}

// join draws a join of two queries.
func join(r *rapid.T, left, right string) string {
	kind := rapid.SampledFrom([]string{"JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"}).Draw(r, "join")
	first := key(r)
	on := first("x.") + " = " + first("y.")
	if rapid.Bool().Draw(r, "two keys") {
		on += fmt.Sprintf(" AND %s = %s", number(r, "x."), number(r, "y."))
	}
	side := func() string { return rapid.SampledFrom([]string{"x.", "y."}).Draw(r, "side") }
	return fmt.Sprintf("SELECT %s AS id, %s AS k, %s AS v, %st AS t FROM (%s) AS x %s (%s) AS y ON %s",
		number(r, side()), number(r, side()), number(r, side()), side(), left, kind, right, on)
}

// limit generates a LIMIT. It is small enough for the first page of a top-k, because a test that runs plans without
// workers cannot refill.
func limit(r *rapid.T) int { return rapid.IntRange(1, Rows).Draw(r, "limit") }

// number draws a column with integers.
func number(r *rapid.T, of string) string {
	return of + rapid.SampledFrom([]string{"id", "k", "v"}).Draw(r, "column")
}

// key chooses the type of a partitioning key, usually an integer. It returns a generator of one side's columns of that
// type.
func key(r *rapid.T) func(of string) string {
	form := rapid.SampledFrom([]string{"%s", "%s", "%s", "t", "%s::text", "decimal", "DATE '2000-01-01' + %s::integer"}).Draw(r, "key")
	return func(of string) string {
		switch form {
		case "t":
			return of + "t"
		case "decimal": // of several types, which compare with each other and with integers
			return number(r, of) + rapid.SampledFrom([]string{"::decimal(12, 2)", "::decimal(14, 4)", "::decimal(30, 1)", ""}).Draw(r, "digits")
		}
		return fmt.Sprintf(form, number(r, of))
	}
}
