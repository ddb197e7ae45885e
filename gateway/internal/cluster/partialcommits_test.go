package cluster

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/proto/consistency"
)

func TestRemarksChangeNoStatus(t *testing.T) {
	const remarked, partial, recorded = 1, 2, 3
	for searched, want := range map[consistency.Status]consistency.Status{"": consistency.Consistent, consistency.Incomplete: consistency.Incomplete} {
		agreed := consistency.Reply{Status: consistency.Consistent}
		outcomes := map[catalog.TabletID]consistency.Reply{remarked: agreed, partial: agreed, recorded: agreed}
		search := consistency.Reply{Status: searched, Search: &consistency.SearchReply{Partial: []consistency.PartialCommits{{Tablet: partial, Count: 1, First: 1, Last: 1}}}}
		for id := range outcomes {
			search.Search.Partial = append(search.Search.Partial, consistency.PartialCommits{Tablet: id, Example: "a remark"})
		}
		addSearch(outcomes, search, map[catalog.TabletID]uint64{recorded: 1})
		for id, status := range map[catalog.TabletID]consistency.Status{remarked: want, partial: consistency.Inconsistent, recorded: consistency.Inconsistent} {
			if got := outcomes[id]; got.Status != status || !strings.HasSuffix(got.Detail, "a remark") {
				t.Errorf("search %q, tablet %d: %+v, want %s", searched, id, got, status)
			}
		}
	}
}
