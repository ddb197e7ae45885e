package consume

import (
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/client"
	"skein/sqlstate"
)

func (r *rig) dial(user string) *client.Client {
	return harness.DialAs(r.t, r.addr, client.Access{User: user, Password: password})
}

// expectReads checks that some queries all succeed, or are all denied.
func (r *rig) expectReads(c *client.Client, allowed bool, queries ...string) {
	r.t.Helper()
	for _, query := range queries {
		rows, err := harness.Query(harness.Context(r.t), c, query)
		if allowed && err != nil || !allowed && sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
			r.t.Errorf("%s: %q, %v", query, rows, err)
		}
	}
}

func TestPoliciesProtectTheConsumersTables(t *testing.T) {
	r := start(t, 1, append(asFeeder, toastTable, "CREATE USER ann PASSWORD '"+password+"'", "REVOKE pg_all_access FROM PUBLIC",
		"CREATE TABLE skein_versions_t (id int)", "CREATE TABLE other (id int)", "CREATE TABLE other_rejects (id int)", "ALTER TABLE other ENABLE ROW LEVEL SECURITY")...)
	r.produce(slices.Concat(r.keyChange(1, 2, `"body":"secret"`), r.keyChange(3, 4, `"body":null`))...)
	r.consume("--debezium")
	r.await("SELECT count(*) FROM t_rejects", "1")
	r.consumer.Stop()
	r.sql("GRANT SELECT ON ALL TABLES IN SCHEMA public TO ann", "GRANT SELECT (value, reason) ON t_rejects TO ann",
		"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO feeder")
	feeder := r.login()
	ann := r.dial("ann")
	reads := []string{"TABLE t_rejects", "SELECT reason FROM t_rejects", "SELECT count(*) FROM t_rejects", "SELECT count(*) FROM skein_moved_t",
		"TABLE skein_versions_t", "SELECT value FROM t_rejects AS OF SYSTEM TIME '-1ms'"}
	r.expectReads(ann, true, reads...)

	r.sql("ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY some_rows ON t USING (id > 0)")
	r.expectReads(ann, false, reads...)
	r.expectReads(ann, true, "TABLE skein_offsets_t", "TABLE other_rejects")
	r.expectReads(r.dial("feeder"), false, "TABLE t_rejects", "DELETE FROM t_rejects RETURNING value", "SELECT old_values FROM skein_moved_t", "SELECT m FROM skein_moved_t m")
	r.produce(append(r.keyChange(2, 5, `"body":"whole"`), r.event("c", -1, `"body":""`))...)
	r.consume(append(feeder, "--debezium")...)
	r.await("SELECT id, (SELECT count(*) FROM t_rejects) FROM t", "5,2")
	r.consumer.Stop()

	for _, step := range []struct {
		statement string
		allowed   bool
	}{
		{"CREATE POLICY all_rows ON t FOR SELECT TO ann USING (true)", true},
		{"CREATE POLICY but ON t AS RESTRICTIVE USING (id <> 1)", false},
		{"DROP POLICY but ON t", true},
		{"REVOKE SELECT ON t FROM ann; GRANT SELECT (id) ON t TO ann", false},
		{"ALTER ROLE ann BYPASSRLS", true},
		{"ALTER ROLE ann NOBYPASSRLS; GRANT pg_read_all_data TO ann; DROP POLICY all_rows ON t", false},
		{"DROP TABLE t", false},
		{"UNDROP TABLE t; ALTER TABLE t DISABLE ROW LEVEL SECURITY", true},
	} {
		r.sql(strings.Split(step.statement, "; ")...)
		t.Log(step.statement)
		r.expectReads(ann, step.allowed, reads...)
	}

	r.sql("ALTER TABLE t ENABLE ROW LEVEL SECURITY", "ALTER TABLE t_rejects ENABLE ROW LEVEL SECURITY", "CREATE POLICY own ON t_rejects TO ann USING (sqlstate = '42501')")
	harness.ExpectRows(t, ann, "SELECT count(*) FROM t_rejects", "1")
}

func TestProtectedRejectsOfALongName(t *testing.T) {
	name := strings.Repeat("n", 60)
	r := start(t, 1, append(asFeeder, "CREATE TABLE "+name+" (id int)", "ALTER TABLE "+name+" ENABLE ROW LEVEL SECURITY")...)
	r.command(r.arguments("--table", name, "--seek", "earliest")...)
	r.login()
	rejects, err := harness.Query(harness.Context(t), r.skein, "SELECT table_name FROM skein.tables WHERE table_name LIKE '%rejects'")
	harness.NoError(t, err)
	r.expectReads(r.dial("feeder"), false, "TABLE "+rejects[0])
}
