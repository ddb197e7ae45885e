package pastsize

import (
	"fmt"
	"slices"
	"testing"

	"skein/catalog"
)

// retireAll adds tables one commit at a time, and returns those that stay.
func retireAll(commits ...[]Table) (kept []Table) {
	for i, commit := range commits {
		for _, t := range commit {
			t.ID, t.Ended = catalog.TableID(1000*i+len(kept)), uint64(i+1)
			kept = append(kept, t)
		}
		for _, end := range SurplusTables(kept, uint64(i+1)) {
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
	for want, size := range map[int]Table{MaxTables: {Tablets: 1, Bytes: 1}, 4: {Tablets: MaxTablets / 4, Bytes: 1}, 8: {Tablets: 1, Bytes: MaxTableBytes / 8}} {
		kept := retireAll(loop(300, func(i int) Table { size.Name = fmt.Sprint(i); return size })...)
		if len(kept) != want+1 || kept[0].Name != fmt.Sprint(299-want) {
			t.Errorf("%d tables from %s stay, want the newest %d", len(kept), kept[0].Name, want+1)
		}
	}
}

func TestReplacingOneTableDisplacesNoOther(t *testing.T) {
	kept := retireAll(append([][]Table{{{Name: "precious", Tablets: 1}}}, loop(300, func(int) Table { return Table{Name: "hourly", Tablets: 1} })...)...)
	if count(kept, "precious") != 1 || count(kept, "hourly") != MaxTables {
		t.Errorf("kept %v", kept)
	}
}

func TestTheLargestDropStaysWhole(t *testing.T) {
	schema := slices.Repeat([]Table{{Name: "s", Tablets: 3}}, 3*MaxTables)
	if kept := retireAll(append([][]Table{schema}, loop(300, func(i int) Table { return Table{Name: fmt.Sprint(i), Tablets: 1} })...)...); count(kept, "s") != len(schema) || len(kept) != len(schema)+MaxTables {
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
	got := SurplusDefinitions([]Definitions{{1, former(MaxDefinitions + 1), 1000}, {2, former(4), 2 * MaxDefinitionBytes}, {3, former(1), 1000}})
	if want := []End{{1, 1}, {2, 1}, {2, 2}, {2, 3}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
