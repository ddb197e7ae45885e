package parse

import (
	"maps"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

func TestKeywordsHaveTheCategoriesOfPostgreSQL17(t *testing.T) {
	kinds, bare := map[pgquery.KeywordKind]int{}, 0
	for _, k := range Keywords() {
		if kinds[k.Kind]++; k.BareLabel {
			bare++
		}
	}
	want := map[pgquery.KeywordKind]int{
		pgquery.KeywordKind_UNRESERVED_KEYWORD: 327, pgquery.KeywordKind_COL_NAME_KEYWORD: 63,
		pgquery.KeywordKind_TYPE_FUNC_NAME_KEYWORD: 23, pgquery.KeywordKind_RESERVED_KEYWORD: 78,
	}
	if !maps.Equal(kinds, want) || bare != 452 {
		t.Errorf("got %v and %d bare labels", kinds, bare)
	}
}
