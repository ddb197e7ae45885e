package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
)

// lookupRows bounds the rows whose generated values one statement reads by key.
const lookupRows = 2000

// givenRows is a FROM item s with the rows of generator.parameter as JSON arrays v, and their numbers n.
const givenRows = "pg_catalog.jsonb_array_elements($1::pg_catalog.jsonb) WITH ORDINALITY s (v, n)"

// generator finds the generated values that the tuples of one part lack.
type generator struct {
	*source
	table *table
	part  *part
	// outputs and inputs are indexes of columns. The inputs include those that identify a row.
	outputs, inputs []int
}

// reproducible reports whether computing the generated columns gives the values that PostgreSQL has stored.
func (t *table) reproducible() bool {
	return !slices.ContainsFunc(t.Columns, func(c column) bool {
		rounded := func(number int) bool { input := t.numbered(number); return input == nil || input.Target.Rounded }
		return c.Generated != "" && !t.root().sends(c.Name) && (!c.Reproducible || slices.ContainsFunc(c.Inputs, rounded))
	})
}

// generate fills in the generated values that PostgreSQL has stored, which can depend on the writer's settings and on
// replaced functions. A row that has changed again gets computed values, until the stream delivers that change.
func (s *source) generate(ctx context.Context, t *table, rows []row) error {
	byPart := map[int64][]row{}
	for _, r := range rows {
		if i := slices.IndexFunc(r, func(c cell) bool { return c.kind == generated }); i >= 0 {
			byPart[r[i].integer()] = append(byPart[r[i].integer()], r)
		}
	}
	for oid, rows := range byPart {
		g := generator{source: s, table: t, part: t.part(uint32(oid))}
		keyed := len(t.identity()) > 0
		for i, c := range t.Columns {
			read := func(other column) bool { return slices.Contains(other.Inputs, c.Number) }
			if !g.part.sends(c.Name) {
				g.outputs = append(g.outputs, i)
			} else if !keyed || t.Kind == "p" || t.inKey(c.Name) || slices.ContainsFunc(t.Columns, read) {
				g.inputs = append(g.inputs, i)
			}
		}
		var err error
		if keyed {
			err = inChunks(rows, func(some []row) error { return g.readStored(ctx, some) })
		} else if !t.reproducible() { // This scans the table.
			err = g.readStored(ctx, rows)
		}
		if err == nil {
			rows = slices.DeleteFunc(rows, func(r row) bool { return r[g.outputs[0]].kind != generated })
			err = inChunks(rows, func(some []row) error { return g.compute(ctx, some) })
		}
		if err != nil && !transient(err) && lostSnapshot(err) == nil {
			return needsCopy("its generated columns cannot be read: %v", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// inChunks halves the chunks while PostgreSQL takes too long for one.
func inChunks(rows []row, f func([]row) error) error {
	for size := lookupRows; len(rows) > 0; {
		n := min(size, len(rows))
		if err := f(rows[:n]); pgsource.TimedOut(err) && n > lookupRows/16 {
			size = n / 2
		} else if err != nil {
			return err
		} else {
			rows = rows[n:]
		}
	}
	return nil
}

func (g *generator) parameter(rows []row) [][]byte {
	lists := make([][]*string, len(rows))
	for i, r := range rows {
		lists[i] = make([]*string, len(g.inputs))
		for j, at := range g.inputs {
			if r[at].kind == present {
				lists[i][j] = &r[at].text
			}
		}
	}
	encoded, _ := json.Marshal(lists) // strings cannot fail
	return [][]byte{encoded}
}

// given returns an input of givenRows, with the type of its column.
func (g *generator) given(at int) string {
	c := &g.table.Columns[at]
	value := fmt.Sprintf("(s.v ->> %d)::%s", slices.Index(g.inputs, at), c.TypeName)
	if c.Collation != "" {
		value += " COLLATE " + c.Collation
	}
	return "(" + value + ")"
}

func (g *generator) name(at int) string { return sqllex.QuoteName(g.table.Columns[at].Name) }

// readStored completes the rows that PostgreSQL still has with the same inputs.
func (g *generator) readStored(ctx context.Context, rows []row) error {
	t := g.table
	condition := fmt.Sprintf("ROW(%s)::text = ROW(%s)::text",
		join(g.inputs, ", ", func(_, at int) string { return t.Columns[at].converted("t." + g.name(at)) }),
		join(g.inputs, ", ", func(_, at int) string { return t.Columns[at].converted(g.given(at)) }))
	path := "pg_catalog"
	for _, name := range t.identity() {
		at := t.column(name)
		condition += fmt.Sprintf(" AND t.%s = %s", g.name(at), g.given(at))
		if schema := t.Columns[at].BaseSchema; schema != "" { // The type's schema has the operator that the index supports.
			path += ", " + sqllex.QuoteName(schema)
		}
	}
	outputs := join(g.outputs, ", ", func(_, at int) string { return "t." + g.name(at) })
	return g.fill(ctx, rows, "SET LOCAL search_path = "+path,
		fmt.Sprintf("SELECT DISTINCT ON (s.n, ROW(%s)::text) s.n, %[1]s FROM %s JOIN %s t ON %s", outputs, givenRows, t.root().Name, condition))
}

// compute evaluates the part's expressions. Users' functions get the database's search path and time zone.
func (g *generator) compute(ctx context.Context, rows []row) error {
	found, err := g.Lookup(ctx, pgsource.Statement{SQL: fmt.Sprintf(
		"SELECT attname, pg_get_expr(adbin, adrelid) FROM pg_attrdef JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum WHERE adrelid = %d AND attgenerated <> ''", g.part.OID)})
	if err != nil {
		return err
	}
	expressions := map[string][]byte{}
	for _, r := range found {
		expressions[string(r[0])] = r[1]
	}
	settings := fmt.Sprintf("SELECT set_config(name, NULL, true) FROM unnest('{search_path,TimeZone}'::text[]) name WHERE %t", g.table.Kind == "p" || !g.table.reproducible())
	return g.fill(ctx, rows, settings, fmt.Sprintf("SELECT s.n, g.* FROM %s, LATERAL (SELECT %s FROM (SELECT %s) i) g", givenRows,
		join(g.outputs, ", ", func(_, at int) string {
			return fmt.Sprintf("(%s)::%s", expressions[g.table.Columns[at].Name], g.table.Columns[at].TypeName)
		}),
		join(g.inputs, ", ", func(_, at int) string { return g.given(at) + " AS " + g.name(at) })))
}

// fill runs a query that returns the numbers of rows with their outputs.
func (g *generator) fill(ctx context.Context, rows []row, settings, query string) error {
	found, err := g.Lookup(ctx, pgsource.Statement{SQL: settings}, pgsource.Statement{SQL: query, Parameters: g.parameter(rows)})
	for _, values := range found {
		r := rows[borrowedCell(values[0]).integer()-1]
		if r[g.outputs[0]].kind != generated {
			return needsCopy("equal rows have different generated values")
		}
		for i, at := range g.outputs {
			r[at] = g.table.Columns[at].convert(borrowedCell(values[i+1]))
		}
	}
	return err
}
