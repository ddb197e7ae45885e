package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// The message of a failed cast quotes the value. The expressions of a table run on rows and columns that the role cannot read.
func TestFailedTableExpressionsHideValues(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE ROLE bob; REVOKE pg_all_access FROM PUBLIC; CREATE TABLE parent (id INT PRIMARY KEY); INSERT INTO parent VALUES (1)")
	for table, key := range map[string]string{"child": "REFERENCES parent ON UPDATE CASCADE", "cols": "", "whole": ""} {
		harness.MustExec(t, c, strings.ReplaceAll(`CREATE TABLE # (id INT PRIMARY KEY, p INT `+key+`, s TEXT,
			g INT GENERATED ALWAYS AS (CASE WHEN p = 10 THEN s::int END) STORED, CHECK (p <> 20 OR s::int > 0));
			CREATE INDEX ON # ((CASE WHEN p = 30 THEN s::int END)); INSERT INTO # (id, p, s) VALUES (1, 1, 'classified')`, "#", table))
	}
	harness.MustExec(t, c, "GRANT ALL ON parent, child, whole TO bob; ALTER TABLE child ENABLE ROW LEVEL SECURITY; GRANT SELECT (id, p), INSERT (id), UPDATE (p) ON cols TO bob")
	harness.MustExec(t, c, "SET ROLE bob")
	for _, value := range []string{"10", "20", "30"} {
		for _, statement := range []string{
			"UPDATE parent SET id = #",
			"UPDATE cols SET p = #",
			"UPDATE cols SET p = # RETURNING id",
			"INSERT INTO cols (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET p = #",
			"MERGE INTO cols USING (SELECT 1 AS k) one ON id = k WHEN MATCHED THEN UPDATE SET p = #",
		} {
			_, err := c.Exec(harness.Context(t), strings.ReplaceAll(statement, "#", value))
			if harness.SQLState(err) != "22P02" || !strings.Contains(err.Error(), "The values are hidden") || strings.Contains(err.Error(), "classified") {
				t.Errorf("%s with %s: %v", statement, value, err)
			}
		}
		_, err := c.Exec(harness.Context(t), "UPDATE whole SET p = "+value)
		expectWriteError(t, err, "22P02", "classified")
	}
	_, err := c.Exec(harness.Context(t), "UPDATE cols SET p = (id || 'own')::int")
	expectWriteError(t, err, "22P02", "1own")

	harness.MustExec(t, c, `RESET ROLE; CREATE TABLE doc (j JSONB, k JSONB); INSERT INTO doc VALUES ('"classified"', '{"a": "classified"}'); GRANT UPDATE ON doc TO bob`)
	harness.MustExec(t, c, "SET ROLE bob")
	for _, part := range []string{"j['a']", "k['a']['b']"} {
		if _, err := c.Exec(harness.Context(t), "UPDATE doc SET "+part+" = '1'"); harness.SQLState(err) != "22023" || strings.Contains(err.Error(), "classified") {
			t.Errorf("assigning to %s: %v", part, err)
		}
	}
}

// The owner of a materialized view must not learn what only the role that refreshes it may see.
func TestRefreshReadsTheCatalogAsTheOwner(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "GRANT CREATE ON SCHEMA public TO bob; GRANT USAGE ON SCHEMA s TO bob; GRANT SELECT ON s.t TO bob; ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; VACUUM s.t")
	const query = `SELECT row_security_active('s.t') AS active, pg_table_size('s.t') IS NULL AS no_size,
		NOT EXISTS (SELECT FROM skein.columns c WHERE c::text LIKE '%classified%') AS no_statistics,
		(SELECT row_count IS NULL FROM skein.tables WHERE table_name = 't') AS no_count,
		NOT EXISTS (SELECT FROM skein.recent_queries WHERE user_name = 'ann') AS no_recent,
		NOT EXISTS (SELECT FROM skein.query_history WHERE user_name = 'ann') AS no_history`
	harness.Until(t, g.ann, "SELECT active OR no_size OR no_statistics OR no_count OR no_recent OR no_history FROM ("+query+") q", "false")
	harness.MustExec(t, g.bob, "CREATE MATERIALIZED VIEW seen AS "+query+" WITH NO DATA")
	harness.MustExec(t, g.ann, "REFRESH MATERIALIZED VIEW seen")
	harness.ExpectRows(t, g.bob, "SELECT concat_ws(' ', active::int, no_size::int, no_statistics::int, no_count::int, no_recent::int, no_history::int) FROM seen", "1 1 1 1 1 1")
}
