package system

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/gateway/internal/valueset"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/metastore"
	"skein/internal/types/pgtypes"
)

func keyedTable(id int, schema, name string) *catalog.Table {
	t := &catalog.Table{ID: catalog.TableID(id), Schema: schema, Name: name, PrimaryKey: []int{0}, Columns: []catalog.Column{{Name: "id", Type: catalog.BigInt}}}
	t.AssignColumnIDs()
	return t
}

func rowsWhere(t *testing.T, s *State, table, column string, values *valueset.Set) int {
	t.Helper()
	descriptor, _ := LookupFor(true, ImplicitSchema, table)
	scan, err := NewScan(descriptor, s)
	if err != nil {
		t.Fatal(err)
	}
	scan.Restrict(descriptor.Column(column), values)
	rows, err := scan.Read(nil)
	if err != nil {
		t.Fatal(err)
	}
	return rows.Len
}

// Ids that differ by a multiple of the range of OIDs collide, and their next candidates are those of their neighbours.
func TestDerivedIndexAssignsOIDsInOrder(t *testing.T) {
	random, cache := rand.New(rand.NewPCG(1, 2)), new(IndexCache)
	versions, moved := []map[int]*catalog.Table{{}}, 0
	for range 300 {
		tables := maps.Clone(versions[max(0, len(versions)-1-random.IntN(3))])
		id := 1 + random.IntN(12) + random.IntN(3)*(pgtypes.Derived-pgtypes.FirstObject)
		if delete(tables, id); random.IntN(2) == 0 {
			tables[id] = keyedTable(id, "public", fmt.Sprint("t", len(versions)))
		}
		versions = append(versions, tables)
		list := slices.SortedFunc(maps.Values(tables), func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
		s, taken := &State{Meta: &metastore.MetaSnapshot{Tables: list}, PostgreSQL: true, Indexes: cache}, map[int64]bool{}
		for _, table := range list {
			k, n := oidKey{ofObject, uint64(table.ID), ""}, uint64(0)
			for ; taken[k.attempt(n)]; n++ {
				moved++
			}
			want := k.attempt(n)
			if taken[want] = true; s.RelationOID(table) != want || rowsWhere(t, s, "pg_attribute", "attrelid", valueset.Of(want)) != 1 {
				t.Fatalf("table %d has the OID %d, and must be found by %d", table.ID, s.RelationOID(table), want)
			}
		}
		if got, want := indexOf(s).entries.Len(), new(IndexCache).of(s.Meta, true).entries.Len(); got != want {
			t.Fatalf("the derived index has %d entries, and a new one %d", got, want)
		}
	}
	if moved == 0 || len(cache.recent) != maxIndexes {
		t.Errorf("%d collisions, %d cached indexes", moved, len(cache.recent))
	}
}

func TestLookupAfterAChangeIgnoresOtherTables(t *testing.T) {
	allocations := func(count int) float64 {
		var tables []*catalog.Table
		for id := 1; id <= count; id++ {
			tables = append(tables, keyedTable(id, "public", fmt.Sprint("t", id)))
		}
		cache, path := new(IndexCache), []string{ImplicitSchema, "public"}
		return testing.AllocsPerRun(5, func() {
			tables = slices.Clone(tables)
			tables[6] = keyedTable(7, "public", "t7")
			s := State{Meta: &metastore.MetaSnapshot{Tables: tables}, PostgreSQL: true, Indexes: cache}
			oid := s.RelationOID(tables[6])
			about := About(s, &objectfn.Keys{OIDs: []int64{oid}})
			d, err := Directory(about, objectfn.Relation, path)
			got := []int{
				rowsWhere(t, &s, "pg_class", "relname", valueset.Regexp("^(t7)$")), rowsWhere(t, &s, "pg_constraint", "confrelid", valueset.Of(oid)),
				len(d.Objects), len(VisibleRelations(about, path)), len(ConstraintClauses(about)),
			}
			if want := []int{2, 1, 1, 2, 1}; err != nil || !slices.Equal(got, want) {
				t.Fatalf("the lists have %v elements, want %v: %v", got, want, err)
			}
		})
	}
	if few, many := allocations(50), allocations(5000); many > 1.2*few {
		t.Errorf("%.0f allocations among few tables, and %.0f among many", few, many)
	}
}

func TestLookupColumnsExistAndHaveNoNull(t *testing.T) {
	for name, columns := range lookupColumns {
		for _, l := range []*layout{layoutOf(true, name), cmp.Or(layoutOf(false, name), layoutOf(true, name))} {
			for column := range columns {
				if at, ok := l.columns[column]; !ok || at != otherProtocol && l.defaults[at] == nil {
					t.Errorf("column %s of %v is missing, or may be NULL", column, name)
				}
			}
		}
	}
}
