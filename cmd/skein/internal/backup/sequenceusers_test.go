package backup

import (
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

func TestSequenceUsersAreThoseThatContainTheReference(t *testing.T) {
	var sequences []*metastore.SequenceState
	var tables []*catalog.Table
	for i, name := range []string{"a", "ab", "a(b", `a\b`, "a'::regclass", "('a"} {
		sequences = append(sequences, &metastore.SequenceState{Sequence: catalog.Sequence{Schema: "s", Name: name}})
		text := "(nextval" + sequences[i].Reference() + ") + nextval" + sequences[i/2].Reference() + "))"
		tables = append(tables, &catalog.Table{Columns: []catalog.Column{{Default: text}, {}}})
	}
	users := findSequenceUsers(tables)
	for _, q := range sequences {
		for _, table := range tables {
			if text := table.Columns[0].Default; slices.Contains(users.of(q), table) != strings.Contains(text, q.Reference()) {
				t.Errorf("sequence %s in %s", q.Name, text)
			}
		}
	}
}
