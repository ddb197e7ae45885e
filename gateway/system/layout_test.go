package system

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/metastore"
	"skein/internal/types/coltype"
	"skein/planner"
)

// manyObjects has tables with every kind of part, whose ids begin at first.
func manyObjects(first catalog.TableID, count int) *State {
	meta := &metastore.MetaSnapshot{}
	for id := first; id < first+catalog.TableID(count); id++ {
		meta.Tables = append(meta.Tables, &catalog.Table{
			ID: id, Schema: "public", Name: fmt.Sprint("t", id), PrimaryKey: []int{0},
			Columns:     []catalog.Column{{Name: "id", Type: catalog.BigInt}, {Name: "n", Type: catalog.BigInt, Default: "1"}},
			Indexes:     []catalog.Index{{Name: fmt.Sprint("x", id), Columns: []int{2}, Unique: true, Constraint: true}},
			Checks:      []catalog.Check{{Name: "c", Expr: "n > 0", Columns: []int{2}}},
			ForeignKeys: []catalog.ForeignKey{{Name: "f", Columns: []int{2}, ParentColumns: []int{1}}},
		})
	}
	meta.Objects = []*catalog.Object{{ID: catalog.ObjectID(first) - 1, Schema: "public", Name: "mood", Enum: &catalog.Enum{Values: []coltype.EnumValue{{Key: "a x", Label: "x"}}}}}
	return &State{Meta: meta, User: "ada", PostgreSQL: true, Stats: func(*catalog.Table) planner.TableStats { return planner.TableStats{} }}
}

func readPostgres(t *testing.T, state *State, name string) (*catalog.Table, *columnar.Batch) {
	t.Helper()
	descriptor, _ := LookupFor(true, ImplicitSchema, name)
	batch, err := Read(descriptor, state)
	if err != nil {
		t.Fatal(err)
	}
	return descriptor, batch
}

func TestEveryLayoutIsFilled(t *testing.T) {
	for _, descriptor := range slices.Concat(TablesOf(true), Tables()) {
		if _, err := Read(descriptor, manyObjects(7, 2)); err != nil {
			t.Error(err)
		}
	}
}

func TestOIDsAreUniqueAndSmall(t *testing.T) {
	for _, first := range []catalog.TableID{7, 1<<29 - 20000, 1 << 45} {
		state := manyObjects(first, 200)
		for _, table := range TablesOf(true) {
			if !hasPostgresLayout(table) || table.Column("oid") < 0 {
				continue
			}
			_, batch := readPostgres(t, state, table.Name)
			seen := map[int64]bool{}
			for _, oid := range columnar.Values[int64](batch.Cols[table.Column("oid")])[:batch.Len] {
				if seen[oid] || oid <= 0 || oid >= 1<<31 {
					t.Errorf("with ids from %d, %s has the identifier %d twice or out of range", first, table.Name, oid)
				}
				seen[oid] = true
			}
		}
	}
}

func TestOIDsSurviveOtherChanges(t *testing.T) {
	state := manyObjects(7, 3)
	table := state.Meta.Tables[2]
	table.Indexes = append(table.Indexes, catalog.Index{Name: "second", Columns: []int{1}})
	before := state.indexOID(table, 1)
	table.Indexes, state.Meta.Tables, state.index = table.Indexes[1:], state.Meta.Tables[2:], nil
	if after := state.indexOID(table, 0); after != before {
		t.Errorf("the index's identifier changed from %d to %d", before, after)
	}
}

func TestCollidingOIDsAreMoved(t *testing.T) {
	state := manyObjects(7, 1)
	table, names := state.Meta.Tables[0], map[int64]string{}
	for i := 0; len(table.Indexes) == 1; i++ {
		name := fmt.Sprint("index", i)
		oid := oidKey{ofIndex, 7, name}.attempt(0)
		if other, ok := names[oid]; ok {
			table.Indexes = []catalog.Index{{Name: other}, {Name: name}}
		}
		names[oid] = name
	}
	if first, second := state.indexOID(table, 0), state.indexOID(table, 1); first == second || names[first] == "" {
		t.Errorf("the indexes have the identifiers %d and %d", first, second)
	}
}

// A table that only PostgreSQL sessions have must not hide a user's table from a Flight program.
func TestFlightLacksTheNewTables(t *testing.T) {
	if _, ok := Lookup(ImplicitSchema, "pg_range"); ok {
		t.Error("a Flight session finds pg_range")
	}
	if _, ok := LookupFor(true, ImplicitSchema, "pg_range"); !ok {
		t.Error("a PostgreSQL session does not find pg_range")
	}
}

var update = flag.Bool("update", false, "rewrite the golden files")

// Released programs rely on the tables that a Flight session sees, and on the order and types of their columns.
func TestFlightSchemas(t *testing.T) {
	const path = "testdata/flight.golden"
	var got strings.Builder
	for _, table := range Tables() {
		var columns []string
		for _, c := range table.Columns {
			if columns = append(columns, c.Name+" "+catalog.TypeName(c.Type)); !c.Nullable {
				t.Errorf("column %s of %s is not nullable", c.Name, table.Name)
			}
		}
		fmt.Fprintf(&got, "%s.%s (%s)\n", table.Schema, table.Name, strings.Join(columns, ", "))
	}
	if *update {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Errorf("after an intended change, run this test with -update:\n%s", diff)
	}
}
