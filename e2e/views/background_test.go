package views

import (
	"context"
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

func TestExpiredRowsLeaveAView(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, startNode(t).address)
	harness.MustExec(t, c, `CREATE TABLE events AS SELECT i % 3 AS kind, i,
		now() - CASE WHEN i % 3 = 0 OR i = 1 THEN interval '2 days' ELSE interval '0' END AS seen FROM generate_series(1, 30) AS s(i)`)
	harness.MustExec(t, c, "CREATE MATERIALIZED VIEW v WITH (refresh = 'incremental') AS SELECT kind, count(*), min(i) FROM events GROUP BY kind")
	harness.ExpectRows(t, c, "SELECT * FROM v ORDER BY kind", "0,10,3", "1,10,1", "2,10,2")
	harness.MustExec(t, c, "ALTER TABLE events SET (ttl = '1 day')")
	harness.Until(t, c, "SELECT count(*) FROM events", "19")
	harness.MustExec(t, c, "REFRESH MATERIALIZED VIEW v")
	harness.ExpectRows(t, c, "SELECT * FROM v ORDER BY kind", "1,9,4", "2,10,2")
	harness.ExpectRows(t, c, "SELECT last_mode FROM skein.materialized_views", "incremental")
}

// The invariant must hold whenever a reader looks, and the views must catch up once the writes end.
func TestScheduledViewsEqualTheirQueries(t *testing.T) {
	t.Parallel()
	address, s := startNode(t).address, generate(4001, 4, 8, false)
	reader, writer := session{harness.Dial(t, address)}, session{harness.Dial(t, address)}
	setup := s.tables()
	for _, v := range s.views {
		setup = append(append(setup, s.definitions(v)...), "ALTER MATERIALIZED VIEW "+v.name+" SET (refresh_every = '20 ms')")
	}
	for _, statement := range setup {
		harness.NoError(t, writer.exec(statement))
	}
	for _, round := range s.rounds {
		for _, writes := range round.transactions {
			harness.NoError(t, writer.exec(transaction(writes)))
		}
		for _, v := range s.views {
			harness.Eventually(t, fmt.Sprint(v.name, " catches up"), func(context.Context) error {
				o, err := reader.observe(v.name)
				harness.NoError(t, err)
				harness.NoError(t, reader.compare(o, v.query(o.asOf)))
				return reader.compare(o, v.queryAt("", o.asOf))
			})
		}
	}
	harness.ExpectRows(t, reader.Client, "SELECT count(*), count(error), bool_or(last_mode = 'full') FROM skein.materialized_views", "4,0,false")
}
