package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
)

// The expected rows are those of PostgreSQL 17.
func TestRolesAsInPostgreSQL(t *testing.T) {
	t.Parallel()
	s := start(t)
	flight := harness.Dial(t, s.Flight)
	mustExec(t, s.connect(t), "CREATE USER admin SUPERUSER PASSWORD 'a secret'; CREATE USER ann; CREATE ROLE clerk", "REVOKE pg_all_access FROM PUBLIC")

	t.Run("attributes", func(t *testing.T) {
		const attributes = "SELECT rolcreaterole, rolcanlogin FROM pg_roles WHERE rolname IN ('admin', 'ann', 'clerk') ORDER BY rolname"
		conn := s.connect(t)
		expectRows(t, conn, attributes, "f|t", "f|t", "f|f")
		expectRows(t, conn, "SELECT groname FROM pg_group WHERE groname IN ('ann', 'clerk')", "clerk")
		harness.ExpectRows(t, flight, attributes, "true,true", "false,false", "false,false")
		_, err := query(t, conn, "ALTER USER ann PASSWORD 'md50123456789abcdef0123456789abcdef'")
		expectCode(t, err, "0A000")
		mustExec(t, conn, "CREATE USER bo PASSWORD 'md5 is how this password begins, 35'")
	})

	t.Run("a session keeps the defaults of its login", func(t *testing.T) {
		const show = "SELECT current_schema(), current_setting('TimeZone')"
		conn := s.connect(t)
		harness.MustExec(t, flight, "SET lock_timeout = 1000")
		mustExec(t, conn, "CREATE SCHEMA other", "ALTER ROLE ALL SET search_path = other; ALTER ROLE ALL SET TimeZone = 'Asia/Tokyo'")
		later := s.connect(t)
		for _, reset := range []string{"SELECT 1", "RESET search_path", "RESET ALL", "DISCARD ALL"} {
			mustExec(t, conn, reset)
			expectRows(t, conn, show, "public|UTC")
		}
		harness.ExpectRows(t, flight, show, "other,Asia/Tokyo")
		mustExec(t, conn, "ALTER ROLE ALL RESET ALL")
		expectRows(t, later, show, "other|Asia/Tokyo")
		expectRows(t, s.connect(t), show, "public|UTC")
	})

	t.Run("MERGE applies the SELECT policies if it reads its target", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, `CREATE TABLE p (id int PRIMARY KEY, v int); GRANT ALL ON p TO clerk; ALTER TABLE p ENABLE ROW LEVEL SECURITY;
			CREATE POLICY s ON p FOR SELECT USING (id = 1); CREATE POLICY u ON p FOR UPDATE USING (true);
			CREATE POLICY i ON p FOR INSERT WITH CHECK (true); CREATE POLICY d ON p FOR DELETE USING (true)`)
		const merge = "MERGE INTO p USING (VALUES (9)) s (a) ON "
		for clauses, want := range map[string]string{
			"true WHEN MATCHED THEN UPDATE SET v = a":                        "1:9 2:9",
			"false WHEN NOT MATCHED BY SOURCE THEN UPDATE SET v = 6":         "1:6 2:6",
			"true WHEN MATCHED THEN UPDATE SET v = 7 RETURNING a":            "1:7 2:7",
			"true WHEN MATCHED THEN DELETE":                                  "NULL",
			"false WHEN NOT MATCHED THEN INSERT VALUES (a, 0) RETURNING a":   "1:0 2:0 9:0",
			"id > 0 WHEN MATCHED THEN DELETE":                                "2:0",
			"true WHEN MATCHED AND v = 0 THEN DELETE":                        "2:0",
			"true WHEN MATCHED THEN UPDATE SET v = v + 1":                    "1:1 2:0",
			"true WHEN MATCHED THEN UPDATE SET v = (SELECT p.id + 2)":        "1:3 2:0",
			"true WHEN MATCHED THEN UPDATE SET v = 7 RETURNING id":           "1:7 2:0",
			"true WHEN MATCHED THEN DELETE RETURNING *":                      "2:0",
			"true WHEN MATCHED THEN DELETE RETURNING p.*":                    "2:0",
			"true WHEN MATCHED THEN DELETE RETURNING to_json(p)":             "2:0",
			"false WHEN NOT MATCHED BY SOURCE AND p IS NOT NULL THEN DELETE": "2:0",
		} {
			t.Run(clauses, func(t *testing.T) {
				mustExec(t, conn, "RESET ROLE; DELETE FROM p; INSERT INTO p VALUES (1, 0), (2, 0)", "SET ROLE clerk", merge+clauses, "RESET ROLE")
				expectRows(t, conn, "SELECT string_agg(id || ':' || v, ' ' ORDER BY id) FROM p", want)
			})
		}
		harness.MustExec(t, flight, "DELETE FROM p; INSERT INTO p VALUES (1, 0), (2, 0); SET ROLE clerk; "+merge+"true WHEN MATCHED THEN DELETE; RESET ROLE")
		expectRows(t, conn, "SELECT id FROM p", "2")
	})
}
