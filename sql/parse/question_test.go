package parse

import "testing"

func TestQuestionMarkOperator(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT doc ? 'a', ?`:                               `SELECT doc ? 'a', $1`,
		`SELECT ?, value ? key, doc ? ? LIMIT ?`:            `SELECT $1, value ? key, doc ? $2 LIMIT $3`,
		`SELECT DATE ? d, NUMERIC(4) ? n, f(a) ? lower(k)`:  `SELECT DATE $1 d, NUMERIC(4) $2 n, f(a) ? lower(k)`,
		`SELECT ? ? ? OFFSET ? ROWS FETCH NEXT ? ROWS ONLY`: `SELECT $1 ? $2 OFFSET $3 ROWS FETCH NEXT $4 ROWS ONLY`,
		`SELECT doc ? $1`:                                   `SELECT doc ? $1`,
		`SELECT ?::jsonb ? (?), doc ?| ?`:                   `SELECT $1::jsonb ? ($2), doc ?| $3`,
		`SELECT DISTINCT ON (a) ? key`:                      `SELECT DISTINCT ON (a) $1 key`,
		`SELECT doc->>?, doc@>?`:                            `SELECT doc->>$1, doc@>$2`,
	} {
		statements, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := statements[0].rewritten.SQL; got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}
