package postgres

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

func TestIcebergListings(t *testing.T) {
	var many, rows []string
	for i := range 20_000 {
		many, rows = append(many, fmt.Sprintf("t%05d", i)), append(rows, fmt.Sprintf("many|t%05d", i))
	}
	harness.MockCatalogs(t, map[string][]string{"sales": {"orders", "It's"}, "default": {}, "many": many})
	conn := start(t).connect(t)
	fails := func(text, code string) {
		t.Helper()
		_, err := query(t, conn, text)
		expectCode(t, err, code)
	}
	mustExec(t, conn, "CREATE SCHEMA cat", "CREATE TABLE cat.own (a int)", "CREATE TABLE t (a int)", "CREATE TEMP TABLE u (a int)")
	for text, want := range map[string][]string{
		"SHOW CATALOGS":                      {"skein", "broken", "cat", "silent"},
		"SHOW SCHEMAS FROM cat":              {"default", "many", "sales"},
		"SHOW NAMESPACES IN CAT LIKE 's%'":   {"sales"},
		"SHOW TABLES FROM cat.sales":         {"sales|It's", "sales|orders"},
		"SHOW TABLES FROM cat.default":       nil,
		"SHOW TABLES FROM cat.many":          rows,
		"SHOW TABLES IN cat ILIKE 'it''_'":   {"sales|It's"},
		"SHOW COLUMNS FROM cat.sales.orders": {"orders|bigint|t"},
		"SHOW SCHEMAS FROM skein":            {"cat", "public"},
		"SHOW TABLES FROM skein":             {"cat|own", "pg_temp|u", "public|t"},
		"SHOW TABLES FROM skein.cat":         {"cat|own"},
		"SHOW TABLES FROM public":            {"public|t"},
		"SHOW TABLES FROM pg_temp":           {"pg_temp|u"},
		"SHOW TABLES FROM public LIKE ''''":  nil,
	} {
		expectRows(t, conn, text, want...)
	}
	for from, code := range map[string]string{
		"broken": "58030", "none.n": "3D000", "none": "3F000", "cat.none": "3F000", `cat."a/b"`: "3F000", `cat.".."`: "3F000",
		"": "42601", "cat.*": "42601", "1": "42601", "cat x": "42601", "cat, cat": "42601", "cat LIKE cat": "42601", "cat INTO x": "42601", "cat UNION SELECT 1": "42601",
	} {
		fails("SHOW TABLES FROM "+from, code)
	}
	prepared := func() error {
		return conn.QueryRow(harness.Context(t), "SHOW SCHEMAS FROM cat").Scan(new(string))
	}
	harness.NoError(t, prepared())
	mustExec(t, conn, "CREATE ROLE reader", "REVOKE pg_all_access FROM PUBLIC", "SET ROLE reader")
	expectRows(t, conn, "SHOW CATALOGS", "skein")
	expectRows(t, conn, "SHOW TABLES FROM public")
	fails("SHOW TABLES FROM cat.sales", "3D000")
	expectCode(t, prepared(), "3D000")
	mustExec(t, conn, "RESET ROLE", "GRANT pg_read_server_files TO reader", "SET ROLE reader")
	harness.NoError(t, prepared())
	mustExec(t, conn, "SET statement_timeout = '100ms'")
	fails("SHOW SCHEMAS FROM silent", "57014")
}
