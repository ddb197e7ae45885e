package sorting

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

const (
	columns     = "id bigint, serial bigint, tenant int, ts timestamptz, tag text, n bigint, doc jsonb"
	totalsQuery = "SELECT tenant, tag, count(*) AS events, sum(n) AS total FROM @.events GROUP BY 1, 2"
	tenants     = 23
)

var sortKeys = []string{"tenant, ts", "tag DESC, tenant", "ts", "n", "tenant DESC, id DESC", "id"}

// createTables makes a table with keys, a keyless one, and an incremental view, in both schemas.
func (db *database) createTables() {
	db.both("CREATE SCHEMA IF NOT EXISTS plain; CREATE SCHEMA IF NOT EXISTS sorted")
	db.both("CREATE TABLE @.events (" + columns + ", PRIMARY KEY (id), UNIQUE (serial))")
	db.both("CREATE INDEX ON @.events (tag)")
	db.both("CREATE TABLE @.log (" + columns + ")")
	db.both("CREATE MATERIALIZED VIEW @.totals WITH (refresh = 'incremental') AS " + totalsQuery)
	db.must("ALTER TABLE sorted.events SET (sort_key = 'tenant, ts')")
	db.must("ALTER TABLE sorted.log SET (sort_key = 'tenant, ts DESC')")
	db.must("ALTER MATERIALIZED VIEW sorted.totals SET (sort_key = 'total DESC')")
}

// rows selects the rows with some ids. They have NULLs and ties in each sort key, and arrive almost in time order.
func rows(first, count int) string {
	return fmt.Sprintf(`SELECT i AS id, i * 7919 %% 100000007 AS serial, nullif(i * 37 %% %d, 5)::int AS tenant, to_timestamp(i - i %% 7 * 3) AS ts,
		'a tag with a long prefix ' || nullif(i * i %% 41, 4) AS tag, i * 13 %% 101 AS n, jsonb_build_object('k', i %% 9, 's', 'v' || i) AS doc
		FROM range(%d, %d) r (i)`, tenants, first, first+count)
}

// digest is a query whose result depends on all values of a source, but not on their order.
func digest(source string) string {
	return "SELECT count(*), sum(hashtext(concat_ws('|', id, serial, tenant, epoch_us(ts), tag, n, doc))::bigint) FROM " + source
}

// digests covers both tables. A suffix follows their names.
func digests(suffix string) string {
	return "SELECT * FROM (" + digest("@.events"+suffix) + ") e, (" + digest("@.log"+suffix) + ") l"
}

// generator writes random statements whose outcome does not depend on the order of the stored rows.
type generator struct {
	*rand.Rand
	batch       int
	first, next int // It touches only the ids in between.
}

func newGenerator(seed uint64, batch, firstID int) *generator {
	return &generator{rand.New(rand.NewPCG(seed, uint64(firstID))), batch, firstID, firstID}
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) table() string { return pick(g, "@.events", "@.events", "@.log") }

func (g *generator) id() int { return g.first + g.IntN(g.next-g.first+1) }

func (g *generator) count() int { return pick(g, 1, 1+g.IntN(50), g.batch/2+g.IntN(g.batch)) }

func (g *generator) insert(count int) string {
	g.next += count
	return fmt.Sprintf("INSERT INTO @.events %s; INSERT INTO @.log %[1]s", rows(g.next-count, count))
}

// overlapping selects rows of which some may be stored.
func (g *generator) overlapping() string {
	first, count := g.id(), g.count()
	g.next = max(g.next, first+count)
	return rows(first, count)
}

func (g *generator) own() string { return fmt.Sprintf("id BETWEEN %d AND %d", g.first, g.next) }

func (g *generator) condition() string {
	id := g.id()
	byKey := pick(g,
		fmt.Sprint("id = ", id),
		fmt.Sprintf("id IN (%d, %d, %d)", id, g.id(), g.id()),
		fmt.Sprint("serial = ", id*7919%100000007),
		fmt.Sprintf("id BETWEEN %d AND %d", id, id+g.count()))
	byValue := pick(g,
		fmt.Sprint("tenant = ", g.IntN(tenants)),
		"tenant IS NULL",
		fmt.Sprintf("tenant < %d AND ts >= to_timestamp(%d)", g.IntN(tenants), id),
		fmt.Sprintf("tag = 'a tag with a long prefix %d'", id*id%41),
		fmt.Sprint("(doc->>'k')::int = ", g.IntN(9)),
		fmt.Sprint("n % 4 = ", g.IntN(4)))
	return pick(g, byKey, byValue+" AND "+g.own())
}

func (g *generator) write() string {
	assignment := pick(g, "n = n + 1", "tenant = n % 23", "ts = ts - interval '1 hour', tag = tag || '+'", "serial = -serial", `doc = doc || '{"k": 1}'`)
	switch g.IntN(10) {
	case 0, 1:
		return g.insert(g.count())
	case 2, 3:
		return "UPDATE " + g.table() + " SET " + assignment + " WHERE " + g.condition()
	case 4:
		return "UPDATE " + g.table() + " SET " + assignment + " WHERE " + g.own()
	case 5, 6:
		return "DELETE FROM " + g.table() + " WHERE " + g.condition()
	case 7:
		return "INSERT INTO @.events AS e " + g.overlapping() + " ON CONFLICT " + pick(g, "DO NOTHING", "(id) DO UPDATE SET n = e.n + excluded.n")
	case 8:
		return "INSERT INTO @.log SELECT * FROM @.log WHERE " + g.condition()
	}
	return "MERGE INTO " + g.table() + " t USING (" + g.overlapping() + `) s ON t.id = s.id WHEN MATCHED AND t.n % 3 = 0 THEN DELETE
		WHEN MATCHED THEN UPDATE SET tenant = s.n % 23 WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.serial, s.tenant, s.ts, s.tag, s.n, s.doc)`
}

func (g *generator) query() string {
	source := g.table() + pick(g, "", " WHERE "+g.condition())
	order := pick(g, pick(g, sortKeys...), "tenant, ts", "tenant, ts DESC", "tenant DESC, ts DESC", "tenant NULLS FIRST, ts")
	keys := strings.NewReplacer(" DESC", "", " NULLS FIRST", "").Replace(order)
	limit := fmt.Sprintf(" LIMIT %d OFFSET %d", 1+g.IntN(30), pick(g, 0, 0, 17))
	return pick(g,
		digest(source),
		"SELECT "+keys+" FROM "+source+" ORDER BY "+order+limit,
		"SELECT * FROM @.events WHERE "+pick(g, "true", g.condition())+" ORDER BY "+order+", serial"+limit,
		"SELECT tenant, count(*), min(ts), max(id) FROM "+source+" GROUP BY 1 ORDER BY 1",
		"SELECT count(*), min(id), max(tenant) FROM "+source,
		digest("@.events WHERE id IN (SELECT id FROM "+source+")"))
}
