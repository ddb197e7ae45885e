package parse

import (
	"slices"
	"testing"
)

// storedForms has what ForStorage and FromStorage make of each query. "" stands for the query itself.
var storedForms = map[string][2]string{
	"SELECT * FROM a ANTI JOIN b USING (k)":         {"SELECT * FROM a AS a ANTI JOIN b USING (k)", "SELECT * FROM a AS ANTI JOIN b USING (k)"},
	"SELECT * FROM a asof LEFT JOIN b USING (k)":    {"SELECT * FROM a AS a asof LEFT JOIN b USING (k)", "SELECT * FROM a AS asof LEFT JOIN b USING (k)"},
	"SELECT * FROM (TABLE a) SEMI JOIN b USING (k)": {"SELECT * FROM (TABLE a) AS unnamed_1 SEMI JOIN b USING (k)", "SELECT * FROM (TABLE a) AS SEMI JOIN b USING (k)"},
	"SELECT s.a.x FROM s.a SEMI JOIN b USING (k)": {
		"SELECT s.a.x FROM s.a CROSS JOIN (SELECT) AS unnamed_1 SEMI JOIN b USING (k)", "SELECT s.a.x FROM s.a AS SEMI JOIN b USING (k)",
	},
	"SELECT f() OVER () x FROM a QUALIFY (x)":               {"SELECT f() OVER () x FROM a QUALIFY ((x))", "SELECT f() OVER () x FROM a AS QUALIFY (x)"},
	"SELECT x FROM a qualify (x)":                           {},
	"SELECT * FROM a x ANTI JOIN b USING (k)":               {},
	"SELECT * FROM a ANTI JOIN b ON a.k = b.k":              {},
	"SELECT anti.k FROM a anti JOIN b USING (k)":            {},
	"SELECT FROM a semi JOIN b USING (k) FOR SHARE OF semi": {},
	"SELECT FROM anti JOIN b ON k = anti JOIN c USING (k)":  {},
}

func TestStoredFormsOfBareKeywords(t *testing.T) {
	for query, want := range storedForms {
		if want[0] == "" {
			want = [2]string{query, query}
		}
		if got := [2]string{ForStorage(query), FromStorage(query)}; got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}

// FuzzBareKeywords checks that no word of a translated query depends on how it is parsed.
func FuzzBareKeywords(f *testing.F) {
	for query := range storedForms {
		f.Add(query)
	}
	f.Fuzz(func(t *testing.T, query string) {
		for _, text := range []string{ForStorage(query), FromStorage(query)} {
			if _, joins, _ := ambiguities(text); slices.ContainsFunc(joins, func(j keywordJoin) bool { return j.Larg.GetRangeVar() != nil }) {
				t.Errorf("%q becomes %q, which has two readings", query, text)
			}
		}
	})
}
