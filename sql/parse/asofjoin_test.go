package parse

import (
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// asOfReadings has the reading of ASOF at the outermost join of each stored text.
var asOfReadings = map[string]string{
	"SELECT FROM a x ASOF JOIN b USING (t)":                                   "keyword",
	"SELECT FROM a ASOF LEFT OUTER JOIN b ON a.t > b.t":                       "keyword",
	"SELECT s.a.* FROM s.a ASOF JOIN b USING (t)":                             "keyword",
	"SELECT FROM a JOIN b ON a.t = ? ASOF JOIN c USING (t)":                   "keyword",
	"SELECT FROM a JOIN b ON a.t = b.from ASOF JOIN c USING (t)":              "keyword",
	"SELECT FROM a AS OF SYSTEM TIME '-1m' ASOF JOIN b ON a.t > b.t":          "keyword",
	"SELECT FROM (SELECT FROM a ASOF JOIN b ON a.t > b.t) a":                  "keyword",
	"FROM a ASOF JOIN b USING (t)":                                            "keyword",
	"FROM a ASOF JOIN b USING (t) SELECT t":                                   "keyword",
	"SELECT FROM a ASOF JOIN b USING (t)":                                     "unused alias",
	"SELECT FROM f() ASOF JOIN b USING (t)":                                   "unused alias",
	"SELECT FROM (SELECT) ASOF JOIN b USING (t)":                              "unused alias",
	"SELECT FROM a AS OF SYSTEM TIME '-1m' asof JOIN b USING (t)":             "unused alias",
	"SELECT (SELECT FROM a asof JOIN b ON a.t > b.t) FROM a":                  "unused alias",
	"DELETE FROM a USING a asof JOIN b USING (t) WHERE a.t = 1":               "unused alias",
	"SELECT FROM c CROSS JOIN a asof JOIN b ON asof.t > b.t":                  "name",
	"SELECT FROM a AS asof JOIN b USING (t)":                                  "name",
	"SELECT FROM asof JOIN b ON t = asof JOIN c ON NOT asof JOIN d USING (t)": "name",
	`SELECT asof FROM a CROSS JOIN "ASOF" JOIN b USING (t)`:                   "name",
}

func TestStoredAsOfIsAKeywordOnlyWhereItCanBeNoName(t *testing.T) {
	for text, want := range asOfReadings {
		statements, err := Stored(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		got := "name"
		if location, alias := AsOfWord(FindAll[*pgquery.JoinExpr](statements[0].Tree)[0]); alias {
			got = "unused alias"
		} else if location > 0 {
			got = "keyword"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// FuzzAsOfJoin checks that a query without the keyword has the tree that the grammar gives it.
func FuzzAsOfJoin(f *testing.F) {
	for text := range asOfReadings {
		f.Add(text)
	}
	f.Add("SELECT lag(x IGNORE NULLS) OVER w, lag(x) RESPECT NULLS OVER w FROM t")
	f.Fuzz(func(t *testing.T, text string) {
		statements, err := Stored(text)
		// Other rewrites, of placeholders for example, apply to the text without the word too.
		s, scanErr := scan(text, true)
		if scanErr != nil || !s.asOf || s.longNames || s.database || strings.ContainsAny(text, "?;") || !strings.HasPrefix(text, "SELECT ") {
			return
		}
		plain, message, _, plainErr := guardedParse(text)
		if message != "" || plainErr != nil {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, j := range FindAll[*pgquery.JoinExpr](statements[0].Tree) {
			if j.Rtindex > 0 {
				return
			}
			j.Rtindex = 0
		}
		if !proto.Equal(withoutLocations(statements[0].Tree), withoutLocations(plain.Stmts[0].Stmt)) {
			t.Fatal("the tree has changed")
		}
	})
}
