package historylimit

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"skein/catalog"
)

// retireAll adds tables one commit at a time, and returns those that stay.
func retireAll(commits ...[]Table) (kept []Table) {
	for i, commit := range commits {
		for _, t := range commit {
			t.ID, t.Ended = catalog.TableID(1000*i+len(kept)), uint64(i+1)
			kept = append(kept, t)
		}
		for _, end := range Shared.SurplusTables(kept, uint64(i+1)) {
			kept = slices.DeleteFunc(kept, func(t Table) bool { return t.ID == end.ID })
		}
	}
	return kept
}

func loop(n int, table func(i int) Table) (commits [][]Table) {
	for i := range n {
		commits = append(commits, []Table{table(i)})
	}
	return commits
}

func count(tables []Table, name string) int {
	return len(slices.DeleteFunc(slices.Clone(tables), func(t Table) bool { return t.Name != name }))
}

func TestLoopsStayWithinEachBound(t *testing.T) {
	for want, size := range map[int]Table{Shared.Tables: {Tablets: 1, Bytes: 1}, 4: {Tablets: Shared.Tablets / 4, Bytes: 1}, 8: {Tablets: 1, Bytes: Shared.TableBytes / 8}} {
		kept := retireAll(loop(300, func(i int) Table { size.Name = fmt.Sprint(i); return size })...)
		if len(kept) != want+1 || kept[0].Name != fmt.Sprint(299-want) {
			t.Errorf("%d tables from %s stay, want the newest %d", len(kept), kept[0].Name, want+1)
		}
	}
}

func TestReplacingOneTableDisplacesNoOther(t *testing.T) {
	kept := retireAll(append([][]Table{{{Name: "precious", Tablets: 1}}}, loop(300, func(int) Table { return Table{Name: "hourly", Tablets: 1} })...)...)
	if count(kept, "precious") != 1 || count(kept, "hourly") != Shared.Tables {
		t.Errorf("kept %v", kept)
	}
}

func TestTheLargestDropStaysWhole(t *testing.T) {
	schema := slices.Repeat([]Table{{Name: "s", Tablets: 3}}, 3*Shared.Tables)
	if kept := retireAll(append([][]Table{schema}, loop(300, func(i int) Table { return Table{Name: fmt.Sprint(i), Tablets: 1} })...)...); count(kept, "s") != len(schema) || len(kept) != len(schema)+Shared.Tables {
		t.Errorf("%d tables stay, %d of the schema", len(kept), count(kept, "s"))
	}
}

func TestLargestDefinitionsEndFirst(t *testing.T) {
	former := func(n int) (list []catalog.FormerDefinition) {
		for i := range n {
			list = append(list, catalog.FormerDefinition{Until: uint64(i + 1)})
		}
		return list
	}
	got := Shared.SurplusDefinitions([]Definitions{{1, former(Shared.Definitions + 1), 1000, true}, {2, former(4), 2 * Shared.DefinitionBytes, true}, {3, former(1), 1000, true}})
	if want := []End{{1, 1}, {2, 1}, {2, 2}, {2, 3}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestHistoryOnlyDisplacesItsOwnClass(t *testing.T) {
	const now = 1 << 20
	// full has two tables and one definition too many. The newest of each ended at last.
	full := func(first catalog.TableID, last uint64) *History {
		p := &History{Definitions: []Definitions{{first, []catalog.FormerDefinition{{Until: 1}, {Until: last}}, Each.DefinitionBytes + 2, last == now}}}
		for i := range Each.Tables + 2 {
			p.Tables = append(p.Tables, Table{ID: first + catalog.TableID(i+1), Name: fmt.Sprint(i), Ended: uint64(i + 2), Tablets: 1})
		}
		p.Tables = append(p.Tables, Table{ID: first + 5000, Ended: last, Tablets: 1})
		return p
	}
	all := map[Class]*History{
		{"ann", time.Hour}: full(10000, now), {"ann", time.Minute}: full(20000, now-1), {"ann", 720 * time.Hour}: full(30000, now-1), {"bob", time.Hour}: full(40000, now-1),
	}
	if tables, definitions := Surplus(all, now); !slices.Equal(tables, []End{{10001, 2}, {10002, 3}}) || !slices.Equal(definitions, []End{{10000, 1}}) {
		t.Errorf("got %v and %v", tables, definitions)
	}
}

func TestLargestOwnerGivesUpItsShortestRetention(t *testing.T) {
	const now = 100
	past := func(id catalog.TableID, tablets, bytes int, ended uint64) *History {
		return &History{
			Tables:      []Table{{ID: id, Ended: 1, Tablets: tablets}, {ID: id + 1, Ended: ended, Tablets: tablets}},
			Definitions: []Definitions{{id + 2, []catalog.FormerDefinition{{Until: 1}, {Until: ended}}, bytes, ended == now}},
		}
	}
	all := map[Class]*History{
		{"ann", time.Hour}:   past(10, MaxTablets/2, MaxDefinitionBytes/2, 2),
		{"ann", time.Minute}: past(20, MaxTablets/2, MaxDefinitionBytes/2, 2),
		{"bob", time.Second}: past(30, MaxTablets/8, 200, now),
	}
	if tables, definitions := Surplus(all, now); !slices.Equal(tables, []End{{20, 1}}) || !slices.Equal(definitions, []End{{22, 1}}) {
		t.Errorf("got %v and %v", tables, definitions)
	}
}
