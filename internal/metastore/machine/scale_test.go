package machine

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/privilege"
)

// largeCatalog is a state with many objects of each kind.
type largeCatalog struct {
	testing.TB
	s     *State
	asked int
}

func (c *largeCatalog) name() string { c.asked++; return fmt.Sprint("n", c.asked) }

func (c *largeCatalog) do(r metastore.Request) metastore.Answer {
	a := applyTo(c, c.s, r.Command(), metastore.Identified(r, c.name))
	if a.Rejected != nil {
		c.Fatal(a.Err())
	}
	c.s.Snapshot()
	return a
}

func (c *largeCatalog) create(hidden, serial bool) *catalog.Table {
	t := metastoretest.PlainTable(c.name(), 3)
	for t.HistoryRetention = nil; len(t.Columns) < 12; {
		t.Columns = append(t.Columns, catalog.Column{Name: c.name(), Type: catalog.Text, Nullable: true})
	}
	if serial {
		t.Columns[0].Sequence = &catalog.Sequence{SequenceOptions: catalog.SequenceOptions{Bits: 64, Start: 1, Increment: 1, Min: 1, Max: 9, Cache: 1}}
	}
	return c.do(metastore.CreateTable{Table: t, Hidden: hidden}).Table
}

func (c *largeCatalog) viewOf(t *catalog.Table) *metastore.CreateView {
	return &metastore.CreateView{View: &catalog.Table{Schema: t.Schema, Name: c.name(), Columns: t.Columns[1:2], View: &catalog.View{Sources: []catalog.ViewSource{{Table: t.ID}}}}}
}

// newLargeCatalog has n tables, views, sequences, schemas and dropped tables.
func newLargeCatalog(t testing.TB, n int) *largeCatalog {
	c := &largeCatalog{TB: t, s: NewState()}
	for id := range 3 {
		node := nodeAt(id + 1)
		node.Compatibility, node.Required = int(compat.LargeCatalogs), int(compat.LargeCatalogs)
		c.do(metastore.RegisterNode{Node: node})
	}
	var dropped []catalog.TableID
	for range n {
		c.do(c.viewOf(c.create(false, true)))
		c.do(metastore.CreateSchema{Name: c.name()})
		dropped = append(dropped, c.create(false, false).ID)
	}
	c.do(metastore.DropRelations{IDs: dropped})
	return c
}

func renaming(id catalog.TableID, to string) metastore.CatalogChange {
	return metastore.CatalogChange{Rename: &metastore.AlterTable{ID: id, Actions: []metastore.AlterAction{{Kind: metastore.AlterRenameTable, NewName: to}}}}
}

var smallChanges = map[string]func(*largeCatalog){
	"create":     func(c *largeCatalog) { c.create(false, false) },
	"drop":       func(c *largeCatalog) { c.do(metastore.DropTable{ID: c.create(false, true).ID}) },
	"alter":      func(c *largeCatalog) { c.do(renaming(c.create(false, true).ID, c.name()).Rename) },
	"heartbeat":  func(c *largeCatalog) { c.do(metastore.Heartbeat{Node: 1}) },
	"lease":      func(c *largeCatalog) { c.do(metastore.CloseCatalog{Until: 1}) },
	"disconnect": func(c *largeCatalog) { c.do(metastore.EndSessions{Gateway: "g", Session: "s"}) },
	"grant": func(c *largeCatalog) {
		change := privilege.Change{Action: privilege.OnObjects, Objects: []privilege.Object{{Kind: privilege.Table, ID: 1}}, Grantees: []string{privilege.Public}}
		c.do(metastore.ChangeAccess{Actor: privilege.System, Change: change})
	},
	"swap": func(c *largeCatalog) {
		old, next := c.create(false, false), c.create(true, false)
		c.do(metastore.CommitTransaction{Changes: []metastore.CatalogChange{
			{Publish: &metastore.PublishTable{ID: next.ID}}, renaming(old.ID, c.name()), renaming(next.ID, old.Name),
			{Drop: &metastore.DropRelations{IDs: []catalog.TableID{old.ID}}},
		}})
	},
}

func TestAChangeAllocatesAsOftenInALargeCatalog(t *testing.T) {
	small, large := newLargeCatalog(t, 40), newLargeCatalog(t, 600)
	for _, name := range slices.Sorted(maps.Keys(smallChanges)) {
		cost := func(c *largeCatalog) float64 { return testing.AllocsPerRun(10, func() { smallChanges[name](c) }) }
		if few, many := cost(small), cost(large); many > 1.3*few {
			t.Errorf("%s allocates %.0f times among 40 tables, and %.0f times among 600", name, few, many)
		}
	}
}

func TestSnapshotsShareWhatHasNotChanged(t *testing.T) {
	c := newLargeCatalog(t, 3)
	smallChanges["alter"](c)
	before := c.s.Snapshot()
	c.create(false, false)
	after := c.s.Snapshot()
	for _, field := range []string{"Views", "Retired", "Sequences", "Schemas", "Histories"} {
		address := func(s *metastore.MetaSnapshot) uintptr { return reflect.ValueOf(s).Elem().FieldByName(field).Pointer() }
		if address(before) == 0 || address(before) != address(after) {
			t.Errorf("%s is not shared", field)
		}
	}
	if len(after.Tables) != 5 || !slices.Equal(before.Tables, after.Tables[:4]) {
		t.Errorf("the tables %v have become %v", before.Tables, after.Tables)
	}
}

func BenchmarkChange(b *testing.B) {
	for _, n := range []int{100, 10_000} {
		c := newLargeCatalog(b, n)
		for _, name := range slices.Sorted(maps.Keys(smallChanges)) {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				for c.TB = b; b.Loop(); c.s.TakeDirty() {
					smallChanges[name](c)
				}
			})
		}
	}
}

func BenchmarkRestore(b *testing.B) {
	c, disk := newLargeCatalog(b, 0), store{}
	for range 10_000 {
		c.create(false, false)
	}
	for disk.save(c.s); b.Loop(); {
		disk.restore(b).Snapshot()
	}
}
