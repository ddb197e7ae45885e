package programs

import (
	"crypto/rand"
	"flag"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

var oracleURL = flag.String("oracle", "", "the superuser's URL of a scratch PostgreSQL with trust authentication, to ask about each difference")

// askOracle runs a program on PostgreSQL. It gets a database of its own, and a role that can change nothing else.
func askOracle(t *testing.T, setup, p program) []outcome {
	admin, err := pgconn.ParseConfig(*oracleURL)
	harness.NoError(t, err)
	connect := func(config *pgconn.Config) session {
		conn, err := pgconn.ConnectConfig(harness.Context(t), config)
		harness.NoError(t, err)
		return postgresSession{conn}
	}
	name := "programs_" + strings.ToLower(rand.Text())
	mustRun(t, connect(admin), "CREATE ROLE "+name+" LOGIN",
		"CREATE DATABASE "+name+" OWNER "+name+" TEMPLATE template0 ENCODING 'UTF8' LC_COLLATE 'C' LC_CTYPE 'C.UTF-8'")
	defer mustRun(t, connect(admin), "DROP DATABASE "+name+" WITH (FORCE)", "DROP ROLE "+name)

	owner := admin.Copy()
	owner.User, owner.Database = name, name
	owner.RuntimeParams = map[string]string{"TimeZone": "UTC", "statement_timeout": "3s", "jit": "off"}
	setup.run(t, connect(owner))
	return p.run(t, connect(owner))
}

// mustRun runs statements that must succeed, and returns the last one's rows.
func mustRun(t *testing.T, s session, statements ...string) (rows [][]string) {
	for i, out := range programOf(statements...).run(t, s) {
		if out.Code != "" {
			t.Fatalf("%s: %s", statements[i], out.Message)
		}
		rows = out.Rows
	}
	return rows
}
