package formerfiles

import (
	"strings"
	"testing"

	"skein/catalog"
)

const dialect = "/* skein: dialect=duckdb */ "

func TestAffects(t *testing.T) {
	for stored, want := range map[string]bool{
		dialect + "FROM 'games'":                                    true,
		dialect + "SELECT * FROM t JOIN '/data/a.csv' USING (id)":   true,
		dialect + "SELECT * FROM t, 'a.csv' WHERE true":             true,
		dialect + `SELECT * FROM t, LATERAL READ_CSV ('a')`:         true,
		dialect + "SELECT (SELECT max(x) FROM read_json_auto('a'))": true,
		"SELECT u // 2 FROM read_parquet('a')":                      true,

		"SELECT * FROM read_csv('a.csv')":                               false,
		"SELECT 'a // b' FROM read_parquet('s3://lake/a')":              false,
		dialect + "SELECT u // 2, 'a.csv' FROM t":                       false,
		dialect + "FROM t WHERE replace(x, '.', ',') IN ('1.5', '/')":   false,
		"/* skein: dialect=duckdb expressions=duckdb */ FROM 'a.csv'":   false,
		"/* skein: dialect=duckdb version=5 */ SELECT * FROM 'a.csv' f": false,
	} {
		if Affects(stored) != want {
			t.Errorf("%s: want %v", stored, want)
		}
	}
}

func TestRecordMovesTheNames(t *testing.T) {
	text := dialect + "SELECT twice(id) FROM games, 'a.csv', delta_scan('b')"
	query := catalog.View{
		Query:      text,
		Sources:    []catalog.ViewSource{{Offset: strings.Index(text, "games")}},
		Objects:    []catalog.ObjectUse{{Offset: strings.Index(text, "twice")}},
		Lakes:      []catalog.LakeSource{{Offset: strings.Index(text, "delta_scan")}},
		RowColumns: []int{strings.Index(text, "id)")},
	}
	table := Relation(&catalog.Table{View: &query, RowSecurity: &catalog.RowSecurity{Policies: []catalog.Policy{{Using: &query}}}})
	f := Object(&catalog.Object{Function: &catalog.Function{Body: query, Qualifiers: query.RowColumns}}).Function
	for _, v := range []*catalog.View{&query, table.View, table.RowSecurity.Policies[0].Using, &f.Body} {
		for name, at := range map[string]int{"games": v.Sources[0].Offset, "twice": v.Objects[0].Offset, "delta_scan": v.Lakes[0].Offset, "id)": v.RowColumns[0]} {
			if !strings.HasPrefix(v.Query[at:], name) {
				t.Errorf("%s is not at %d of %s", name, at, v.Query)
			}
		}
		if strings.Contains(v.Query, "version=5") == (v == &query) {
			t.Errorf("the query is %s", v.Query)
		}
	}
	if f.Qualifiers[0] != f.Body.RowColumns[0] || Relation(table) != table {
		t.Errorf("the qualifiers are %v, or a second call has changed the table", f.Qualifiers)
	}
}
