package locktable

import (
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/proto/lockmove"
)

func export(from *Table) lockmove.Reply {
	return from.Export(lockmove.Export{Tablet: 1, To: []catalog.TabletID{1}})
}

func TestReleasesReachCopiesInAnyOrder(t *testing.T) {
	for _, early := range []bool{false, true} {
		from, to := New(time.Now, counter()), New(time.Now, counter())
		later := rows("a", 1, 2)
		later.Savepoint, later.Keys = 3, [][]byte{{7}}
		from.Try(rows("a", 1))
		from.Try(later)
		from.Try(rows("ended", 4))
		to.Try(rows("stale", 1))
		steps := []func(){
			func() { to.Install(lockmove.Install{Tablet: 1, Grants: export(from).Grants}) },
			func() { to.ReleaseCopies(lockmove.Release{Owner: "a", First: 3, Last: 3}) },
			func() { to.ReleaseCopies(lockmove.Release{Owner: "ended"}) },
		}
		if early {
			slices.Reverse(steps)
		}
		for _, step := range steps {
			step()
		}
		if to.Try(rows("stale", 1)) || !to.Try(rows("b", 2, 4)) || len(to.MissingKeys(&Request{Owner: "a", Tablet: 1, Keys: [][]byte{{7}}})) == 0 {
			t.Errorf("early %v: the locks are %+v", early, export(to).Grants)
		}
		if !from.Rollback("a", 3, 3) || !from.ReleaseAll("a") || len(from.Release(1, "ended")) != 1 {
			t.Error("a release does not report the copies")
		}
	}
}

func TestExportIsBounded(t *testing.T) {
	table, large, small := New(time.Now, counter()), rows("large"), rows("small", 0)
	large.Rows.AddRange(1, MaxMovedRows+1)
	large.Open, small.Keys = true, [][]byte{make([]byte, maxMovedKeyBytes+1)}
	table.Try(large)
	table.Try(small)
	if got := export(table); got.Omitted != "large" || len(got.Grants) != 1 || got.Grants[0].Owner != "small" || got.Grants[0].Keys != nil {
		t.Errorf("%d grants, without %q", len(got.Grants), got.Omitted)
	}
	for range keptCopyReleases + 1 {
		table.ReleaseCopies(lockmove.Release{Owner: "ended"})
	}
	if len(table.copyReleases) != keptCopyReleases {
		t.Errorf("%d releases are kept", len(table.copyReleases))
	}
}
