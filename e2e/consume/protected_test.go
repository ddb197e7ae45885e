package consume

import (
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

func (r *rig) dial(user string) *client.Client {
	return harness.DialAs(r.t, r.addr, client.Access{User: user, Password: password})
}

// expectShown checks that some queries all succeed, and that either all or none of them return rows.
func (r *rig) expectShown(c *client.Client, shown bool, queries ...string) {
	r.t.Helper()
	for _, query := range queries {
		rows, err := harness.Query(harness.Context(r.t), c, query)
		if err != nil || shown != (len(rows) > 0) {
			r.t.Errorf("%s: %q, %v", query, rows, err)
		}
	}
}

const secureTable = "ALTER TABLE t ENABLE ROW LEVEL SECURITY"

// startWithRecords stores rows in all tables of a consumer. The user ann may read all tables.
func startWithRecords(t *testing.T) *rig {
	r := start(t, 1, append(asFeeder, toastTable, "CREATE USER ann PASSWORD '"+password+"'", "REVOKE pg_all_access FROM PUBLIC")...)
	r.produce(slices.Concat(r.keyChange(1, 2, `"body":"secret"`), r.keyChange(3, 4, `"body":null`))...)
	r.consume("--debezium", "--version-by", "position")
	r.await("SELECT count(*) FROM t_rejects", "1")
	r.consumer.Stop()
	r.sql("GRANT SELECT ON ALL TABLES IN SCHEMA public TO ann")
	r.login()
	return r
}

func TestPoliciesProtectTheConsumersTables(t *testing.T) {
	r := startWithRecords(t)
	r.sql("CREATE TABLE other AS SELECT 1 AS id", "CREATE TABLE other_rejects AS TABLE other", "ALTER TABLE other ENABLE ROW LEVEL SECURITY",
		"CREATE TABLE copied_rejects AS TABLE t_rejects", "CREATE VIEW invoked WITH (security_invoker) AS TABLE t_rejects",
		"CREATE VIEW owned AS TABLE t_rejects", "ALTER VIEW owned OWNER TO ann", "GRANT SELECT ON ALL TABLES IN SCHEMA public TO ann")
	ann := r.dial("ann")
	harness.MustExec(t, ann, "PREPARE early AS SELECT value FROM t_rejects")
	const statistics = "SELECT 1 FROM skein.columns WHERE table_name = 't_rejects' AND column_name = 'topic' AND min_value IS NOT NULL"
	r.sql("ANALYZE t_rejects")
	harness.Until(t, r.skein, statistics, "1")
	reads := []string{"TABLE t_rejects", "SELECT 1 FROM t_rejects HAVING count(*) > 0", "TABLE skein_moved_t", "TABLE skein_versions_t", "TABLE invoked", "TABLE owned",
		"EXECUTE early", statistics, "SELECT value FROM t_rejects AS OF SYSTEM TIME '-1ms'",
		"SELECT 1 FROM skein.tables WHERE table_name = 't_rejects' AND row_count IS NOT NULL", "SELECT 1 WHERE NOT row_security_active('t_rejects')"}
	r.expectShown(ann, true, reads...)

	for _, step := range []struct {
		statement string
		shown     bool
	}{
		{secureTable + "; CREATE POLICY some_rows ON t USING (id > 0)", false},
		{"CREATE POLICY all_rows ON t FOR SELECT TO ann USING (true)", true},
		{"CREATE POLICY but ON t AS RESTRICTIVE USING (id <> 1)", false},
		{"DROP POLICY but ON t", true},
		{"REVOKE SELECT ON t FROM ann; GRANT SELECT (id) ON t TO ann", false},
		{"ALTER ROLE ann BYPASSRLS", true},
		{"ALTER ROLE ann NOBYPASSRLS; GRANT pg_read_all_data TO ann; DROP POLICY all_rows ON t", false},
		{"ALTER TABLE other DISABLE ROW LEVEL SECURITY; ALTER TABLE t RENAME TO renamed", false},
		{"ALTER TABLE renamed RENAME TO t; CREATE SCHEMA elsewhere; ALTER TABLE t SET SCHEMA elsewhere", false},
		{"ALTER TABLE elsewhere.t SET SCHEMA public; DROP TABLE t", false},
		{"UNDROP TABLE t; ALTER TABLE t DISABLE ROW LEVEL SECURITY; ALTER TABLE other ENABLE ROW LEVEL SECURITY", true},
	} {
		r.sql(strings.Split(step.statement, "; ")...)
		t.Log(step.statement)
		r.expectShown(ann, step.shown, reads...)
		r.expectShown(ann, true, "TABLE skein_offsets_t", "TABLE other_rejects", "TABLE copied_rejects")
	}

	r.sql(secureTable, "ALTER TABLE t_rejects ENABLE ROW LEVEL SECURITY", "CREATE POLICY own ON t_rejects TO ann USING (partition = 0)")
	harness.ExpectRows(t, ann, "SELECT count(*) FROM t_rejects", "1")
}

func TestWritesAndHistoryShowNoRejects(t *testing.T) {
	r := startWithRecords(t)
	r.sql("GRANT ALL ON t_rejects TO ann", "GRANT pg_backup TO ann")
	now, err := harness.Query(harness.Context(t), r.skein, "SELECT now()::text")
	harness.NoError(t, err)
	r.sql("UPDATE t_rejects SET reason = 'secret', checksum = 0")
	ann := r.dial("ann")
	reads := []string{"SELECT value FROM changes('t_rejects', '" + now[0] + "')", "SELECT value FROM t_rejects FOR UPDATE",
		"UPDATE t_rejects SET sqlstate = 'x' RETURNING value", "MERGE INTO t_rejects USING (SELECT 1) s ON true WHEN MATCHED THEN UPDATE SET sqlstate = 'y' RETURNING value"}
	r.expectShown(ann, true, reads...)
	r.sql(secureTable)
	r.expectShown(ann, false, append(reads, "DELETE FROM t_rejects RETURNING value", "UPDATE t_rejects SET partition = reason::int RETURNING 1")...)

	stored, err := harness.Query(harness.Context(t), r.skein, "SELECT record_offset FROM t_rejects")
	harness.NoError(t, err)
	id, err := harness.Query(harness.Context(t), r.skein, "SELECT table_id FROM skein.tables WHERE table_name = 't_rejects'")
	harness.NoError(t, err)
	conflict := "INSERT INTO t_rejects (topic, partition, record_offset, checksum, sqlstate, reason) VALUES ('events', 0, " + stored[0] + ", 0, '', '') " +
		"ON CONFLICT (topic, partition, record_offset, checksum) DO UPDATE SET "
	for _, needsAllRows := range []string{conflict + "sqlstate = '' RETURNING value", conflict + "partition = t_rejects.reason::int RETURNING 1", "SELECT * FROM skein.stored_rows(" + id[0] + ")"} {
		if rows, err := harness.Query(harness.Context(t), ann, needsAllRows); sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
			t.Errorf("%s: %q, %v", needsAllRows, rows, err)
		}
	}
	harness.ExpectRows(t, r.skein, "SELECT reason FROM t_rejects", "secret")
	harness.MustExec(t, ann, "DELETE FROM t_rejects")
	harness.ExpectRows(t, r.skein, "SELECT count(*) FROM t_rejects", "0")
}

func TestRestrictedConsumerOwnsNoTable(t *testing.T) {
	t.Parallel()
	for name, grants := range map[string][]string{
		"pg_all_access": nil,
		"own grants": {"REVOKE pg_all_access FROM PUBLIC", "GRANT INSERT ON t_rejects TO feeder",
			"GRANT SELECT, INSERT, UPDATE, DELETE ON t, skein_offsets_t, skein_moved_t, skein_versions_t TO feeder"},
	} {
		for _, flags := range [][]string{{"--debezium"}, {"--debezium", "--version-by", "position"}} {
			t.Run(name+strings.Join(flags, " "), func(t *testing.T) {
				r := start(t, 1, append(asFeeder, toastTable, secureTable, "CREATE POLICY some_rows ON t TO feeder USING (id > 0)", "CREATE USER ann PASSWORD '"+password+"'")...)
				r.command(r.arguments("--debezium", "--version-by", "position", "--seek", "earliest")...)
				r.sql(append(grants, "GRANT SELECT ON ALL TABLES IN SCHEMA public TO ann")...)
				flags := append(r.login(), flags...)
				r.produce(r.event("c", 1, `"body":"moved"`))
				r.consume(flags...)
				r.await("TABLE t", "1,moved")
				r.produce(append(r.keyChange(1, 2, toastField), r.event("c", -1, `"body":""`))...)
				r.await("SELECT *, (SELECT string_agg(sqlstate, '') FROM t_rejects) FROM t", "2,moved,42501")
				r.consumer.Stop()
				r.expectShown(r.dial("ann"), false, "TABLE t_rejects", "TABLE skein_moved_t", "TABLE skein_versions_t")
				r.consume(append(flags, "--version-by", "position", "--retry-rejects")...).AwaitRefusal("42501", "hides the rows")
			})
		}
	}
}

func TestProtectedRejectsOfALongName(t *testing.T) {
	name := strings.Repeat("n", 60)
	r := start(t, 1, append(asFeeder, "CREATE TABLE "+name+" (id int)", "CREATE TABLE other (id int)", "ALTER TABLE other ENABLE ROW LEVEL SECURITY")...)
	r.send("not JSON")
	r.consume("--table", name)
	r.await("SELECT count(*) FROM skein.tables WHERE table_name LIKE '%rejects'", "1")
	rejects, err := harness.Query(harness.Context(t), r.skein, "SELECT table_name FROM skein.tables WHERE table_name LIKE '%rejects'")
	harness.NoError(t, err)
	r.await("SELECT count(*) FROM "+rejects[0], "1")
	r.consumer.Stop()
	r.login()
	feeder := r.dial("feeder")
	r.expectShown(feeder, true, "TABLE "+rejects[0])
	r.sql("ALTER TABLE " + name + " ENABLE ROW LEVEL SECURITY")
	r.expectShown(feeder, false, "TABLE "+rejects[0])
}
