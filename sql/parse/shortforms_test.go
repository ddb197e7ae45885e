package parse

import (
	"testing"

	"skein/sqlstate"
)

// newestSyntax says of each text whether release 0.6 cannot parse it.
var newestSyntax = map[string]bool{
	"SELECT coalesce(*COLUMNS(*)) FROM t":                          true,
	"SELECT * NOT SIMILAR TO 'a.' FROM t":                          true,
	"SELECT l[:-:-1], f(x)[1:2:] FROM t":                           true,
	"SELECT list_reduce(l, lambda a, b, i: a) FROM t":              true,
	"FROM t LIMIT (5 + 5) PERCENT OFFSET 1":                        true,
	"FROM t AS a(x) TABLESAMPLE reservoir(2 ROWS), u":              true,
	"FROM t USING SAMPLE 10% (system, 1)":                          true,
	"FROM (SHOW TABLES)":                                           true,
	"FROM t USING SAMPLE reservoir(10%)":                           false,
	"FROM t TABLESAMPLE bernoulli(10) REPEATABLE (1) LIMIT 10 % 3": false,
	"FROM t SELECT a * COLUMNS('b'), l[1::int:2]":                  false,
	"SELECT list_transform(l, lambda x, i: x) FROM t":              false,
}

func TestNeedsNewestParser(t *testing.T) {
	for text, want := range newestSyntax {
		statements, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := statements[0].NeedsNewestParser(); got != want {
			t.Errorf("%s: %t, want %t", text, got, want)
		}
	}
}

// FuzzShortForms parses each prefix of a text too, because the rewrites look ahead of a token.
func FuzzShortForms(f *testing.F) {
	for text := range newestSyntax {
		f.Add(text)
	}
	f.Add("MERGE INTO t USING (FROM s) USING (a) WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT BY NAME")
	f.Add(`COPY 'a.csv' TO "b".c.parquet; CREATE TABLE s.t (a AS (1), b int GENERATED ALWAYS AS (2) VIRTUAL)`)
	f.Add("CREATE OR REPLACE TYPE t AS STRUCT(a int); CREATE TYPE IF NOT EXISTS u AS ENUM ('a'); FORCE CHECKPOINT")
	f.Fuzz(func(t *testing.T, text string) {
		const longest = 200
		for end := range min(len(text), longest) {
			if _, err := Parse(text[:end+1]); err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
				t.Fatalf("%q: %v", text[:end+1], err)
			}
		}
	})
}
