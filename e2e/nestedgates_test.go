package e2e

import (
	"strings"

	"skein/e2e/internal/harness"
)

// expectNestedTypes checks that the lists of lists in a JSON file stay JSON until the upgrade is finalized, and for good in a
// view from before. The file is large enough for the workers to share it.
func (g gateChecks) expectNestedTypes(finalized bool) {
	q := fileQueries{g.T, harness.Dial(g.T, g.Flights[0])}
	harness.MustExec(g.T, q.c, "SET skein.dialect = duckdb")
	const query = "SELECT min(path[1][1]::int) FROM 'paths.json'"
	if finalized {
		q.expect(query, "1")
		harness.MustExec(g.T, q.c, "CREATE VIEW later_paths AS "+query)
		q.expect("FROM later_paths", "1")
		q.expect("SELECT cardinality(MAP {'a': 1})", "1")
	} else {
		putIn(g.T, g.root)("paths.json", []byte(strings.Repeat(`{"path": [[1, 2], [3, 4]], "shop": {"opens": "9:30"}}`+"\n", 40_000)))
		q.expect(query, "4")
		harness.MustExec(g.T, q.c, "CREATE VIEW earlier_paths AS "+query)
		harness.Refused(g.T, q.c, "SELECT MAP {'a': 1}", "55000")
	}
	q.expect("FROM earlier_paths", "4")
}
