package queryhistory

import (
	"strings"
	"testing"

	"skein/gateway/internal/coordinator"
)

func TestShapes(t *testing.T) {
	seen := map[int64]string{}
	for _, group := range [][]string{ // the shape of the first text, then texts with one fingerprint
		{"SELECT a FROM t WHERE k = $1", "SELECT a\n  FROM t /* why */ WHERE k = 5;", "select A from T where k=-1.5e3", "SELECT a FROM t WHERE k = $7",
			"SELECT a FROM t WHERE k = E'it\\'s'", "SELECT a FROM t WHERE k = $x$;$x$ -- end", "SELECT a FROM t WHERE k = - 2", "SELECT a FROM t WHERE k = ?", "SELECT a FROM t WHERE k = true"},
		{`SELECT "A" FROM t`, `SELECT "A" FROM t`},
		{`SELECT "a" FROM t`, `SELECT "a" FROM t`},
		{"SELECT a - $1, $2 - $3", "SELECT a - 1, 2 - 3"},
		{"SELECT a IS NULL", "SELECT a IS NULL"},
		{"SELECT a IS TRUE", "SELECT a IS TRUE"},
		{"FROM t WHERE k IN [$1 /*, ... */] OR k = ANY ([$2 /*, ... */])", "FROM t WHERE k IN [1, 2] OR k = ANY ([3, 4])", "FROM t WHERE k IN [5] OR k = ANY ([6])"},
		{"SELECT k IN ($1 /*, ... */), ARRAY[$2 /*, ... */]", "SELECT k IN (1, -2, NULL), ARRAY['a', 'b']", "SELECT k IN (1), ARRAY[2]",
			"SELECT k IN (" + strings.Repeat("1, ", 3*maxTokens) + "1), ARRAY[2]"},
		{"SELECT (a, b) IN (($1, $2) /*, ... */)", "SELECT (a, b) IN ((1, 2), (3, 4), (5, 6))"},
		{"SELECT f($1, $2), ($3), ($4)", "SELECT f(1, 2), (3), (4)"},
		{"INSERT INTO t (a, b) VALUES ($1, f($2)) /*, ... */ RETURNING a", "INSERT INTO t (a, b) VALUES (1, f('x')), (2, F(NULL)) RETURNING a",
			"INSERT INTO t (a, b) VALUES " + strings.Repeat("(1, f(2)),", maxTokens) + "(1, f(2)) RETURNING a", "INSERT INTO t (a, b) VALUES (1, f(2)) RETURNING a"},
		{"VALUES ($1), (now())", "VALUES (1), (now())"},
		{"SELECT a, b GROUP BY 1, f(b, $1), 2 ORDER BY 2 LIMIT $2", "SELECT a, b GROUP BY 1, f(b, 7), 2 ORDER BY 2 LIMIT 9"},
		{"SELECT a, b GROUP BY 1, f(b, $1), 2 ORDER BY 1 LIMIT $2", "SELECT a, b GROUP BY 1, f(b, 7), 2 ORDER BY 1 LIMIT 9"},
		{")] $1", ")] 'open"},
		{"", " ; "},
	} {
		first := shapeOf(nil, group[1])
		if got := first.format(maxShape); got != group[0] {
			t.Errorf("%s became %s", group[1], got)
		}
		if other, ok := seen[first.fingerprint()]; ok {
			t.Errorf("%s has the fingerprint of %s", group[0], other)
		}
		seen[first.fingerprint()] = group[0]
		for _, text := range group[2:] {
			if s := shapeOf(nil, text); s.fingerprint() != first.fingerprint() {
				t.Errorf("%.80s became %.80s, and not %s", text, s.format(maxShape), group[0])
			}
		}
	}
}

func TestFingerprintsDoNotChange(t *testing.T) {
	if got := shapeOf(nil, "SELECT a FROM t WHERE k = 1").fingerprint(); got != -3157359859046658007 {
		t.Errorf("got %d, but clusters have stored the old value", got)
	}
}

func FuzzShape(f *testing.F) {
	f.Add("VALUES (1), (2)), (3], IN (-1, ARRAY[" + strings.Repeat("a(", maxTokens))
	f.Fuzz(func(t *testing.T, text string) {
		s := shapeOf(nil, text)
		if got := s.format(64); len(s) > maxTokens || len(got) > 64+len("...") {
			t.Errorf("%d tokens, %q", len(s), got)
		}
	})
}

func TestSecretsAreNotStored(t *testing.T) {
	for _, s := range []coordinator.EndedStatement{
		{Kind: "update", Text: "UPDATE users SET Password_Hash = 'hunter2'"},
		{Kind: "query", Text: "SELECT 1 -- token hunter2"},
		{Kind: "insert", Text: "INSERT INTO u SELECT 'hunter2" + strings.Repeat(" ", maxText) + "' AS password"},
		{Kind: "query", Text: "SELECT * FROM read_csv('s3://me:hunter2@bucket/a.csv')"},
		{Kind: "query", Text: "SELECT * FROM read_csv('s3://bucket/a.csv?X-Amz-Signature=hunter2')", Code: "58030", Error: "cannot open hunter2"},
		{Kind: "refused", Text: "SET s3_access_key hunter2", Code: "42601", Error: `syntax error at or near "hunter2"`},
		{Kind: "set", Text: "SET my.token = hunter2", Code: "42704", Error: "no such setting"},
		{Kind: "insert", Text: "INSERT INTO u VALUES ('hunter2')", Code: "23514", Error: "violates password_length"},
		{Kind: "insert", Text: "INSERT INTO u VALUES ($1)", Code: "22P02", Error: `invalid input syntax for type integer: "hunter2" (SQLSTATE 22P02)`},
		{Kind: "query", Text: "SELECT nextval(?)", Code: "42P01", Error: `relation "hunter2" does not exist`},
		{Kind: "update", Text: "UPDATE u SET age = -1", Code: "23514", Error: "violates age (SQLSTATE 23514). Failing row contains (-1, hunter2)."},
	} {
		if s.Error != "" {
			hideFailure(&s)
		}
		if stored := withoutSecrets(clipWithoutSecrets(s.Text)) + s.Error + shapeOf(nil, s.Text).format(maxShape); strings.Contains(stored, "hunter2") {
			t.Errorf("stored: %s", stored)
		}
	}
	if text := "DELETE FROM t WHERE url = 'https://example.com/a'"; withoutSecrets(text) != text {
		t.Errorf("%s has lost its constant", text)
	}
}
