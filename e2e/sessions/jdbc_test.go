package sessions

import (
	"slices"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func TestSchemaAndMetadataOfJDBC(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	drivers := otherDrivers(t)
	server := harness.StartDev(t, ":memory:")
	other := harness.Dial(t, server.Flight)
	harness.MustExec(t, other, `CREATE SCHEMA "Sales"; CREATE TABLE t AS SELECT 'public' AS v`)
	jdbc := drivers[slices.IndexFunc(drivers, func(d driver) bool { return d.name == "jdbc" })]
	run := jdbc.connect(t, server.Flight+"?schema=Sales", "")
	for _, step := range [][3]string{
		{"query", "SELECT current_schema", "Sales"},
		{"query", "SELECT v FROM t", "public"},
		{"update", "CREATE TABLE t AS SELECT 'sales' AS v"},
		{"query", "SELECT v FROM t", "sales"},
		{"update", "SET TIME ZONE 'Europe/Berlin'"},
		{"query", "SELECT v FROM t", "sales"},
		{"update", "SET search_path = public"},
		{"query", "SELECT v FROM t", "public"},
		{"update", "RESET ALL"},
		{"query", "SELECT v FROM t", "sales"},
		{"metadata", "supportsFullOuterJoins", "true"},
		{"metadata", "supportsLimitedOuterJoins", "true"},
		{"metadata", "supportsSelectForUpdate", "true"},
		{"metadata", "getDefaultTransactionIsolation", "0"},
		{"metadata", "supportsCatalogsInIndexDefinitions", "true"},
		{"update", "CREATE INDEX ON skein.public.t (v)"},
		{"metadata", "supportsCatalogsInPrivilegeDefinitions", "true"},
		{"update", "GRANT SELECT ON skein.public.t TO PUBLIC"},
	} {
		if got, err := run(step[0], step[1]); err != nil || got != step[2] {
			t.Errorf("%s: %q, %v, want %q", step[1], got, err, step[2])
		}
	}
	harness.ExpectRows(t, other, "SELECT v FROM t", "public")
}
