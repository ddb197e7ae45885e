package e2e

import (
	"fmt"
	"os"
	"path/filepath"

	"skein/e2e/internal/harness"
)

// declaredTable has what a definition records only behind the gate DeclaredTypes.
const declaredTable = `CREATE TABLE %[1]s (id int, code char(4), name varchar COLLATE "C", seen timestamp(2), CHECK (id > 0) NO INHERIT, UNIQUE (id) INCLUDE (code));
	CREATE INDEX ON %[1]s (name DESC) WITH (fillfactor = 70); CREATE VIEW %[1]s_codes AS SELECT code::char(2) FROM %[1]s;
	INSERT INTO %[1]s VALUES (1, 'ab', 'x', '2020-01-01')`

// expectDeclared checks through every gateway whether a declaredTable pads its CHAR and shows its INCLUDE.
func (g gateChecks) expectDeclared(table string, declared bool) {
	g.T.Helper()
	for _, address := range g.postgres {
		found, err := postgresDatabase{conn: connectBriefly(g.T, address)}.Run(harness.Context(g.T), fmt.Sprintf(
			`SELECT concat(code, '|'), (SELECT bool_or(indexdef LIKE '%%INCLUDE%%') FROM pg_indexes WHERE tablename = '%[1]s'), (TABLE %[1]s_codes) FROM %[1]s`, table))
		harness.NoError(g.T, err)
		if got, want := fmt.Sprint(found.Rows), map[bool]string{false: "[[ab| false ab]]", true: "[[ab  | true ab]]"}[declared]; got != want {
			g.T.Errorf("table %s has %s, want %s", table, got, want)
		}
	}
}

// createDeclared creates a declaredTable, and checks it.
func (g gateChecks) createDeclared(table string, declared bool) {
	g.mustExecPostgres(fmt.Sprintf(declaredTable, table))
	g.expectDeclared(table, declared)
}

// expectSpreadFiles checks that each worker recognizes the files of a plan, which the gate FileIdentity describes otherwise.
func (g gateChecks) expectSpreadFiles() {
	for i := range 2 * harness.Workers {
		putIn(g.T, g.root)(fmt.Sprintf("spread/%d.csv", i), []byte("n\n1\n"))
	}
	q, query := fileQueries{g.T, harness.Dial(g.T, g.Flights[0])}, "SELECT n FROM read_csv('spread')"
	q.awaitReaders(query)
	q.expect(query, "1 1 1 1 1 1")
}

// readReplacedFile plans a query, gives its file other contents of the same size and time, and then fetches the rows.
func (g gateChecks) readReplacedFile() error {
	put, path := putIn(g.T, g.root), filepath.Join(g.root, "replaced.csv")
	put("replaced.csv", []byte("a,b\n1,2\n"))
	before, err := os.Stat(path)
	harness.NoError(g.T, err)
	r, err := g.client().Run(harness.Context(g.T), "SELECT a FROM read_csv('replaced.csv')")
	harness.NoError(g.T, err)
	defer r.Close()
	put("replaced.csv", []byte("b,a\n2,1\n"))
	harness.NoError(g.T, os.Chtimes(path, before.ModTime(), before.ModTime()))
	_, err = r.Next()
	return err
}

func (g gateChecks) expectReplacedFileRefused() {
	if err := g.readReplacedFile(); harness.SQLState(err) != "58030" {
		g.T.Errorf("a file that was replaced after its inspection: %v, want 58030", err)
	}
}
