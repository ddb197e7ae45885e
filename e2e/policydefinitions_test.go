package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// TestPolicyChangesReachEveryGateway changes the policies through one gateway, while the other repeats a cached query.
func TestPolicyChangesReachEveryGateway(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.StartClusterOf(t, harness.Workers, 2)
	c.AwaitAll()
	owner, reader := harness.Dial(t, c.Flights[0]), harness.Dial(t, c.Flights[1])
	harness.MustExec(t, owner, "CREATE ROLE ann; CREATE TABLE t (id BIGINT) PARTITION BY HASH (id) WITH (tablets = 3); CREATE TABLE bound AS SELECT 7 AS n")
	ingestSeries(t, owner, "t", client.Append, 100, nil)
	harness.MustExec(t, reader, "SET ROLE ann")
	for _, step := range []struct {
		change string
		rows   int
	}{
		{"CREATE POLICY p ON t USING (id <= 10)", 100},
		{"ALTER TABLE t ENABLE ROW LEVEL SECURITY", 10},
		{"BEGIN; ALTER POLICY p ON t USING (id <= 20); CREATE POLICY q ON t AS RESTRICTIVE USING (id <= (SELECT n FROM bound)); COMMIT", 7},
		{"CREATE OR REPLACE TABLE bound AS SELECT 8 AS n", 8},
		{"ALTER ROLE ann BYPASSRLS", 100},
		{"ALTER ROLE ann NOBYPASSRLS", 8},
		{"DROP TABLE bound CASCADE", 20},
		{"BEGIN; ALTER TABLE t ADD PRIMARY KEY (id); ALTER POLICY p ON t USING (id <= 30); COMMIT", 30},
	} {
		harness.MustExec(t, owner, step.change)
		for range 2 {
			harness.ExpectRows(t, reader, "SELECT count(*) FROM t", fmt.Sprint(step.rows))
		}
	}
	ingestSeries(t, owner, "t", client.Replace, 50, nil)
	c.StopAll()
	c.StartAll()
	c.AwaitAll()
	expectAsAnn(t, harness.Dial(t, c.Flights[1]), "SELECT count(*) FROM t", "30")
}
