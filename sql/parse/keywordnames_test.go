package parse

import (
	"strings"
	"testing"

	"skein/sqlstate"
)

func TestKeywordNames(t *testing.T) {
	for text, want := range map[string]int{
		"SELECT user, t.user, 1 AS user FROM t":                                  0,
		"CREATE TABLE user (user text, current_date date)":                       3,
		"UPDATE t SET user = user":                                               1,
		"SELECT user.a, user[1] FROM t user JOIN u USING (user)":                 4,
		"INSERT INTO t (user) VALUES (user); INSERT INTO t (users) VALUES (1)":   1,
		strings.Repeat("INSERT INTO t (user) VALUES (user);\n", 3*maxNameRounds): 3 * maxNameRounds,
	} {
		statements, err := Parse(text)
		got := 0
		for _, s := range statements {
			got += len(s.KeywordNames())
		}
		if err != nil || got != want {
			t.Errorf("%.80s has %d keywords as names and the error %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"SELECT 1 AS a user", "CREATE TABLE t (" + strings.Repeat("user text, ", maxNameRounds+1) + "a int)"} {
		if _, err := Parse(text); sqlstate.CodeOf(err) != sqlstate.SyntaxError || !strings.Contains(err.Error(), `near "user"`) {
			t.Errorf("%.80s has the error %v", text, err)
		}
	}
}

func FuzzKeywordNames(f *testing.F) {
	f.Add("INSERT INTO t (user) VALUES (user); INSERT INTO t (user) SELECT user . a FROM user")
	f.Fuzz(func(t *testing.T, text string) {
		statements, _ := Parse(text)
		for _, s := range statements {
			for at, word := range s.KeywordNames() {
				if !strings.EqualFold(text[at:at+len(word)], word) {
					t.Errorf("%q has no %s at %d", text, word, at)
				}
			}
		}
	})
}

func TestNeedsNewerParser(t *testing.T) {
	for text, want := range map[string]bool{
		"SELECT [1, 2].len()": true, "SELECT l[1].abs().sign()": true, "SELECT f([1]).len()": false,
		"FROM t WHERE s GLOB 'a*'": true, "SELECT 1 AS 'a'": true, "FROM t AS 'a'": true, "FROM t POSITIONAL JOIN u": true,
		"FROM t; SELECT 1 AS 'a'": false, "FROM t glob (a) JOIN u positional ON glob.a": false, "FROM t positional JOIN u USING (a)": false,
		"FROM t positional JOIN LATERAL (SELECT 1) x ON true": false, "FROM t positional JOIN unnest(a) WITH ORDINALITY x ON true": false,
		"FROM t positional JOIN u JOIN v ON a ON b": false, "FROM t positional JOIN ONLY u CROSS JOIN v ON a": false,
		"FROM t POSITIONAL JOIN u JOIN v ON a": true, "FROM t POSITIONAL JOIN u POSITIONAL JOIN v": true,
		"FROM t UNPIVOT (v FOR n IN (a AS 'x'))": false, "UNPIVOT t ON a AS 'x'": false, "SELECT [a] glob, sum(b) OVER glob total FROM t": false,
	} {
		statements, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := statements[0].NeedsNewerParser(); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
