package e2e

import (
	"fmt"
	"strings"

	"skein/e2e/internal/harness"
)

// numbersWhileMixed checks that plans lack the check of a plain numeric, and that a view with a bare
// ANTI keeps the meaning that the release of its gateway has given it.
func (g gateChecks) numbersWhileMixed() {
	harness.NoError(g.T, execPostgres(g.T, g.postgres[0], `CREATE TABLE digits (id int PRIMARY KEY, s text, n numeric) WITH (tablets = 6);
		CREATE TABLE matched AS SELECT 1 AS id, 0.5 AS half`))
	harness.NoError(g.T, execPostgres(g.T, g.postgres[0], "INSERT INTO digits SELECT i, '0.25' FROM generate_series(1, 30) i; UPDATE digits SET n = s::numeric / 3"))
	for i, address := range g.postgres {
		harness.NoError(g.T, execPostgres(g.T, address, fmt.Sprintf("CREATE VIEW unmatched%d AS SELECT count(*) FROM digits ANTI JOIN matched USING (id)", i)))
	}
	for _, gateway := range g.Flights {
		harness.ExpectAnswer(g.T, harness.Dial(g.T, gateway), "SELECT * FROM unmatched0, unmatched1", "29,1")
	}
}

// numbersAfterFinalization checks that a column from before the finalization refuses what it would round.
func (g gateChecks) numbersAfterFinalization() {
	harness.ExpectAnswer(g.T, g.client(), "SELECT * FROM unmatched0, unmatched1", "29,1")
	if err := execPostgres(g.T, g.postgres[0], "UPDATE digits SET n = (s || 'e-25')::numeric"); !strings.Contains(fmt.Sprint(err), "22003") {
		g.T.Errorf("got %v, want 22003", err)
	}
}
