package e2e

import (
	"os"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const tableWithFunctions = `CREATE SCHEMA lib;
CREATE FUNCTION lib.squeeze(t text) RETURNS text IMMUTABLE RETURN trim(t);
CREATE FUNCTION tidy(t text) RETURNS text IMMUTABLE SET search_path = '' RETURN lower(lib.squeeze(t));
CREATE TABLE shop (name text DEFAULT tidy(' None') CHECK (tidy(name) <> ''), key text GENERATED ALWAYS AS (tidy(name)) STORED, open interval);
CREATE UNIQUE INDEX ON shop (tidy(name));
CREATE FUNCTION shops() RETURNS bigint RETURN (SELECT count(*) FROM shop);
INSERT INTO shop (name, open) VALUES (' West', 'infinity')`

// expectFunctionsAtWork checks a copy of the table shop, and leaves its rows as they are.
func expectFunctionsAtWork(t *testing.T, c *client.Client, table string) {
	t.Helper()
	harness.Refused(t, c, "INSERT INTO "+table+" (name) VALUES ('WEST ')", "23505")
	harness.Refused(t, c, "INSERT INTO "+table+" (name) VALUES (' ')", "23514")
	harness.MustExec(t, c, "INSERT INTO "+table+" DEFAULT VALUES")
	harness.ExpectRows(t, c, "SELECT key, coalesce(open::text, '-') FROM "+table+" ORDER BY key", "none,-", "west,infinity")
	harness.MustExec(t, c, "DELETE FROM "+table+" WHERE key = 'none'")
}

func TestFunctionsOfTablesOutlastRestartsAndRestores(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	s := harness.StartDev(t, data)
	c := harness.Dial(t, s.Flight)
	harness.MustExec(t, c, "SET application_name = 'test'")
	harness.MustExec(t, c, tableWithFunctions)
	succeeds(t, "1 row", "backup", folder, "--addr", s.Flight)
	manifests := glob(t, folder, "*.json")
	if text, err := os.ReadFile(manifests[0]); err != nil || !strings.HasPrefix(string(text), `{"format": 3`) {
		t.Errorf("the manifest begins with %.20q: %v", text, err)
	}
	s.Stop()

	s = harness.StartDev(t, data)
	c = harness.Dial(t, s.Flight)
	expectFunctionsAtWork(t, c, "shop")
	succeeds(t, "1 row", "restore", folder, "--addr", s.Flight, "--replace")
	expectFunctionsAtWork(t, c, "shop")
	harness.Refused(t, c, "DROP FUNCTION lib.squeeze", "2BP01")
	harness.ExpectRows(t, c, "SELECT shops(), (SELECT count(*) FROM pg_indexes WHERE indexdef LIKE '%(public.tidy(name))')", "1,1")
	succeeds(t, "1 row", "restore", folder, "--addr", s.Flight, "--table", "shop", "--into", "beside")
	expectFunctionsAtWork(t, c, "beside.shop")

	// A function of the same name and another body does not stand in for the backup's.
	harness.MustExec(t, c, "DROP TABLE shop CASCADE")
	harness.MustExec(t, c, "CREATE OR REPLACE FUNCTION lib.squeeze(t text) RETURNS text IMMUTABLE RETURN t")
	failsWith(t, "lib.squeeze", "restore", folder, "--addr", s.Flight, "--table", "shop")
	harness.MustExec(t, c, "DROP SCHEMA lib CASCADE")
	succeeds(t, "1 row", "restore", folder, "--addr", s.Flight, "--table", "shop")
	expectFunctionsAtWork(t, c, "shop")
}
