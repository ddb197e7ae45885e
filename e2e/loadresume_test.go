package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// A resumed load ends with all its rows, or refuses.
func TestLoadResumesOnlyWithItsRows(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	file := l.file("rows.csv", "id,doc\n1,{}\n2,[1]\n3,\n4,4\n5,5\n6,6\n")
	for i, tc := range []struct {
		conflict, between, want string
		unheard                 bool // the journal lacks the outcome of the last stored write
	}{
		{"error", "INSERT INTO @ VALUES (7)", "6 rows into", true},
		{"error", "TRUNCATE @", "lacks 4 rows", true},
		{"error", "DELETE FROM @ WHERE id = 3; INSERT INTO @ VALUES (7)", "lacks 1 rows", false},
		{"error", "CREATE OR REPLACE TABLE @ (id int, doc jsonb)", "55000", false},
		{"ignore", "UPDATE @ SET doc = '0'; INSERT INTO @ VALUES (7)", "6 rows into", false},
		{"ignore", "DELETE FROM @ WHERE id = 1", "lacks 1 rows", false},
		{"replace", "INSERT INTO @ VALUES (7)", "6 rows into", false},
		{"replace", "UPDATE @ SET doc = '0' WHERE id = 2", "lacks 1 rows", false},
	} {
		table := fmt.Sprint("resumed_", i)
		run := func(sql string) { harness.MustExec(t, l.client, strings.ReplaceAll(sql, "@", table)) }
		journal := filepath.Join(l.dir, table)
		args := []string{file, "--table", table, "--journal", journal, "--workers", "1", "--batch-rows", "2", "--on-conflict", tc.conflict}
		run("CREATE TABLE @ (id int PRIMARY KEY CONSTRAINT stop CHECK (id < 5), doc jsonb)")
		l.load("", 1, "4 rows are stored", args...)
		if tc.unheard {
			text, err := os.ReadFile(journal)
			harness.NoError(t, err)
			kept, _, found := strings.Cut(string(text), `{"write":1,"stored"`)
			if !found {
				t.Fatalf("the journal is %s", text)
			}
			l.file(table, kept)
		}
		run("ALTER TABLE @ DROP CONSTRAINT stop; " + tc.between)
		if tc.want == "6 rows into" {
			l.load("", 0, tc.want, args...)
			l.rows("SELECT count(*), sum(id) FROM "+table, "7,28")
		} else {
			l.load("", 1, tc.want, args...)
			l.rows("SELECT count(*) FROM "+table+" WHERE id IN (5, 6)", "0")
		}
	}
}
