package views

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

func TestRollupByEpoch(t *testing.T) {
	t.Parallel()
	const grafana = "floor(extract(epoch FROM at) / 300) * 300"
	s := newScripted(t, startNode(t))
	for _, rules := range []string{"RESET numeric_rules", "SET numeric_rules = 'postgresql'"} {
		for _, form := range []string{
			"%s", "to_timestamp(%s)", "(%s)::bigint", "(%s)::int", "(%s)::float8", "%s * 1000", "1000 * %s", "(%s * 1000)::bigint", "%s / 300", "to_timestamp((%s)::bigint)",
		} {
			query := "SELECT " + fmt.Sprintf(form, grafana) + " AS period, count(*) AS n FROM e GROUP BY 1"
			t.Log(rules, query)
			s.do("%s", rules+"; CREATE TABLE e AS SELECT now() - i * interval '1 hour' AS at FROM range(4) r(i)")
			s.do("%s", "CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', freeze_after = '90 minutes', freeze_column = 'period') AS "+query)
			s.expect("SELECT now() - frozen_before BETWEEN interval '90 minutes' AND interval '100 minutes', extract(epoch FROM frozen_before)::bigint % 300 FROM skein.materialized_views", "true,0")
			s.do("INSERT INTO e TABLE e; " + refreshR)
			s.expect("SELECT n FROM r ORDER BY period", "1", "1", "2", "2")
			s.expect("SELECT last_mode, late_rows FROM skein.materialized_views", "incremental,2")
			s.do("ALTER MATERIALIZED VIEW r SET (discard_frozen_from = '2020-01-01'); " + refreshR)
			s.expect("SELECT count(*) FROM (TABLE r EXCEPT "+query+") d", "0")
			s.do("TRUNCATE e; " + refreshR)
			s.expect("SELECT n FROM r", "2", "2")
			s.do("DROP MATERIALIZED VIEW r; DROP TABLE e")
		}
	}
}

func TestRollupByEpochKeepsItsRows(t *testing.T) {
	t.Parallel()
	const source = "CREATE OR REPLACE VIEW v AS SELECT (floor(extract(epoch FROM at) / 300) * %d)::bigint AS period FROM e"
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE e (at timestamptz); INSERT INTO e VALUES ('2020-01-01'), ('2021-01-01'), (now() + interval '1 hour'); "+source, 300_000)
	s.do("CREATE MATERIALIZED VIEW r AS SELECT period, count(*) FROM v GROUP BY 1; DELETE FROM e WHERE at < '2020-06-01'")
	s.do("ALTER MATERIALIZED VIEW r SET (freeze_after = '1 second', freeze_column = 'period', frozen_before = '2020-06-01'); " + refreshR)
	s.do("ALTER TABLE e SET (ttl = '1 second')")
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "1")
	s.do(refreshR)
	s.expect("SELECT count(*) FROM r", "3")
	s.do(source, 300)
	s.refused("55000", refreshR)
	s.refused("42804", "CREATE MATERIALIZED VIEW x WITH (freeze_after = '1 day', freeze_column = 'n') AS SELECT extract(hour FROM at) AS n FROM e")
}
