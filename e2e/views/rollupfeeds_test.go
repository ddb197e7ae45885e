package views

import (
	"testing"

	"skein/e2e/internal/harness"
)

// fedUsers has a click of each of the last 7 days, and a table of users whose consumer has come to the oldest one.
const fedUsers = `CREATE TABLE clicks AS SELECT i AS who, now() - i * interval '1 day' AS at FROM range(1, 8) r(i);
	CREATE TABLE users (id bigint); CREATE TABLE skein_offsets_users AS SELECT now() - interval '8 days' AS current_as_of`

const (
	usersCatchUp = "INSERT INTO users SELECT who FROM clicks; UPDATE skein_offsets_users SET current_as_of = now()"
	refreshR     = "REFRESH MATERIALIZED VIEW r"
	awaited      = "SELECT waits_for FROM skein.materialized_views WHERE table_name = 'r'"
	rollupHealth = "SELECT status, value FROM skein.health WHERE name = 'rollups'"
	// frozenRecently says whether r has frozen all but the last days.
	frozenRecently = "SELECT coalesce(frozen_before > now() - interval '3 days', false) FROM skein.materialized_views WHERE table_name = 'r'"
)

func rollupOfDays(from string) string {
	return "CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', freeze_after = '1 second') AS SELECT date_trunc('day', at), count(*) AS n FROM " + from + " GROUP BY 1"
}

func (s scripted) expect(query string, want ...string) {
	s.t.Helper()
	harness.ExpectRows(s.t, s.Client, query, want...)
}

func TestRollupWaitsForEachInput(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	for _, c := range []struct{ setup, from string }{
		{"", "clicks JOIN users ON id = who"},
		{"", "clicks WHERE who IN (SELECT id FROM users)"},
		{"", "clicks WHERE EXISTS (SELECT FROM users WHERE id = who)"},
		{"", "clicks LEFT JOIN users ON id = who WHERE id IS NOT NULL"},
		{"", "clicks WHERE (SELECT count(*) FROM users WHERE id = who) = 1"},
		{"", "clicks JOIN (SELECT id FROM users UNION SELECT 0) u ON id = who"},
		{"", "(WITH u AS MATERIALIZED (TABLE users) SELECT at FROM clicks JOIN u ON id = who) j"},
		{"CREATE VIEW u AS TABLE users", "clicks JOIN u ON id = who"},
		{"CREATE FUNCTION known(n bigint) RETURNS boolean LANGUAGE sql STABLE AS 'SELECT EXISTS (SELECT FROM users WHERE id = n)'", "clicks WHERE known(who)"},
		{`ALTER TABLE clicks ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY p ON clicks USING (who IN (SELECT id FROM users));
			CREATE ROLE ann; GRANT ALL ON SCHEMA s TO ann; ALTER TABLE clicks OWNER TO ann; SET ROLE ann`, "clicks"},
	} {
		t.Log(c.from)
		s.do("%s", "CREATE SCHEMA s; SET search_path = s; "+fedUsers+"; "+c.setup)
		s.do("%s", rollupOfDays(c.from)+"; RESET ROLE; "+refreshR)
		s.expect(awaited, "s.users")
		s.expect(rollupHealth, "warning,1")
		s.do(usersCatchUp + "; " + refreshR)
		s.expect("SELECT sum(n) FROM r", "7")
		s.expect(frozenRecently, "true")
		s.do("DROP SCHEMA s CASCADE")
	}
	s.expect(rollupHealth, "ok,0")
}

func TestRollupWaitsForTheViewsBeneathIt(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	for _, options := range []string{"", "WITH (refresh = 'incremental')", "WITH (refresh_every = '1 day')"} {
		t.Log(options)
		s.do("CREATE SCHEMA s; SET search_path = s; " + fedUsers)
		s.do("CREATE MATERIALIZED VIEW low %s AS TABLE users; CREATE MATERIALIZED VIEW high %[1]s AS TABLE low", options)
		s.do("%s", rollupOfDays("clicks JOIN high ON id = who"))
		for _, step := range []string{usersCatchUp, "REFRESH MATERIALIZED VIEW high", "REFRESH MATERIALIZED VIEW low"} {
			s.do("%s", step+"; "+refreshR)
			s.expect(frozenRecently, "false")
		}
		s.expect(awaited, "s.high")
		s.expect("SELECT table_name, kind, lag_seconds > 86400 FROM skein.feeds ORDER BY 1", "high,refresh,true", "low,refresh,false", "r,refresh,true", "users,consumer,false")
		s.do("REFRESH MATERIALIZED VIEW high; " + refreshR)
		s.expect("SELECT sum(n) FROM r", "7")
		s.expect(frozenRecently, "true")
		s.do("DROP SCHEMA s CASCADE")
	}
}

func TestViewIsIncompleteAfterAFeedStartsOrEnds(t *testing.T) {
	t.Parallel()
	const ofView = "SELECT coalesce(complete_until::date::text, 'unknown') FROM skein.feeds WHERE table_name = 'v'"
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE t (n int); CREATE MATERIALIZED VIEW v AS TABLE t")
	s.expect(ofView)
	s.do("CREATE TABLE skein_offsets_t AS SELECT timestamptz '2020-01-01' AS current_as_of")
	s.expect(ofView, "unknown")
	s.do("BEGIN; REFRESH MATERIALIZED VIEW v; COMMIT; UPDATE skein_offsets_t SET current_as_of = 'infinity'")
	s.expect(ofView, "2020-01-01")
	s.do("REFRESH MATERIALIZED VIEW v")
	s.expect(ofView)
}

// No source of the scheduled view changes, so only the rollup above it makes it refresh.
func TestRollupAdvancesAboveAnIdleView(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do(fedUsers + "; INSERT INTO users SELECT who FROM clicks; CREATE MATERIALIZED VIEW u WITH (refresh_every = '100 ms') AS TABLE users")
	s.do("%s", rollupOfDays("clicks JOIN u ON id = who")+"; ALTER MATERIALIZED VIEW r SET (refresh_every = '100 ms')")
	s.do("ALTER TABLE clicks SET (ttl = '1 second'); " + refreshR)
	s.expect("SELECT count(*) FROM clicks", "7")
	s.do("UPDATE skein_offsets_users SET current_as_of = now() + interval '1 hour'")
	harness.Until(t, s.Client, "SELECT count(*) <= 1, (SELECT sum(n) FROM r) FROM clicks", "true,7")
}

func TestFeedsAndPrivileges(t *testing.T) {
	t.Parallel()
	const summary = "SELECT status, summary LIKE '%public.r %', summary LIKE '%users%' FROM skein.health WHERE name = 'rollups'"
	s := newScripted(t, startNode(t))
	s.do("%s", fedUsers+"; CREATE ROLE bob; REVOKE pg_all_access FROM PUBLIC; "+rollupOfDays("clicks JOIN users ON id = who"))
	s.expect(summary, "warning,true,true")
	s.do("SET ROLE bob")
	s.expect(summary, "warning,false,false")
	s.do("RESET ROLE; GRANT SELECT ON r TO bob; SET ROLE bob")
	s.expect(summary, "warning,true,false")
	s.expect("SELECT waits_for, complete_until FROM skein.materialized_views", "a relation that you may not see,")
	s.expect("SELECT table_name FROM skein.feeds", "r")

	s.do("RESET ROLE; GRANT SELECT ON users TO bob; ALTER TABLE skein_offsets_users OWNER TO bob; " + refreshR)
	s.expect(frozenRecently, "true")
	s.expect(rollupHealth, "ok,0")
}
