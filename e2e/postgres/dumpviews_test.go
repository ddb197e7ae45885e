package postgres

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestDumpKeepsRefreshOptions(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, target := start(t), start(t)
	mustExec(t, source.connect(t), "SET TIME ZONE 'Asia/Tokyo'", "CREATE TABLE t (at timestamptz, n int)", "INSERT INTO t VALUES ('2020-01-02 01:00', 1)",
		"CREATE MATERIALIZED VIEW daily WITH (refresh = incremental, refresh_every = '100 ms') AS SELECT at::date AS day, sum(n) AS n FROM t GROUP BY 1",
		"CREATE UNIQUE INDEX ON daily (day)", "SET TIME ZONE 'UTC'",
		"CREATE MATERIALIZED VIEW above WITH (refresh = 'incremental') AS SELECT sum(n) AS n FROM daily",
		"CREATE MATERIALIZED VIEW latest WITH (refresh_every = '100 ms') AS SELECT day::text, n FROM daily ORDER BY 1 DESC LIMIT 1")
	plain := source.dump(t)
	if strings.Contains(plain, "view_state") {
		t.Errorf("the dump has a state table:\n%s", plain)
	}
	target.restore(t, plain)
	sameLines(t, target.dump(t), plain)
	c := harness.Dial(t, target.Flight)
	harness.ExpectRows(t, c, "SELECT * FROM latest, above", "2020-01-02,1,1")
	harness.MustExec(t, c, "INSERT INTO t VALUES ('2020-01-01 17:00+00', 2)")
	harness.Until(t, c, "TABLE latest", "2020-01-02,3")
	harness.MustExec(t, c, "REFRESH MATERIALIZED VIEW above")
	harness.ExpectRows(t, c, "SELECT n, last_mode FROM above, skein.materialized_views WHERE table_name = 'above'", "3,incremental")
}
