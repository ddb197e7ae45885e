package plantest

import (
	"fmt"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/planner/internal/logical"
)

// MiB is one mebibyte.
const MiB = 1 << 20

// Catalog is a Locator and Metadata over test tables.
type Catalog struct {
	*logical.CatalogLocator
	Tables map[string]*catalog.Table              // by name
	Stats  map[catalog.TableID]logical.TableStats // returned by TableStats
	Apart  map[[2]catalog.TabletID]bool           // tablets that share no worker
	Closed compat.Gate                            // the gates of this version, if any
}

// WorkerCount is the number of workers that read files.
func (w *Catalog) WorkerCount() int { return 3 }

// Open reports whether a gate is open.
func (w *Catalog) Open(g compat.Gate) bool { return g != w.Closed }

func (w *Catalog) Version() uint64 { return 7 }

func (w *Catalog) TableStats(t *catalog.Table) (logical.TableStats, error) {
	if s, ok := w.Stats[t.ID]; ok {
		return s, nil
	}
	return logical.TableStats{}, &logical.UnknownTableError{Table: t.Name}
}

func (w *Catalog) SameNode(a, b catalog.TabletID) bool {
	return !w.Apart[[2]catalog.TabletID{a, b}] && !w.Apart[[2]catalog.TabletID{b, a}]
}

// Table describes a test table. A column is "name type", or "name type?" if it is
// nullable. Hash names the partition columns.
type Table struct {
	Name        string
	Columns     []string
	Key         []string // primary key columns
	Hash        []string
	Tablets     []catalog.TabletID    // share the buckets evenly
	Rows        uint64                // reported row count
	Bytes       uint64                // reported size
	ColumnStats []logical.ColumnStats // one per column, or none
}

// Buckets is the number of hash buckets of a test table.
const Buckets = 16

// NewCatalog returns a Catalog of the given tables, with ids from 1.
func NewCatalog(t testing.TB, specs ...Table) *Catalog {
	t.Helper()
	w := &Catalog{Tables: make(map[string]*catalog.Table), Stats: make(map[catalog.TableID]logical.TableStats)}
	var all []*catalog.Table
	for i, s := range specs {
		table := s.table(t, catalog.TableID(i+1))
		w.Tables[s.Name] = table
		w.Stats[table.ID] = logical.TableStats{Rows: s.Rows, Bytes: s.Bytes, Columns: s.ColumnStats}
		all = append(all, table)
	}
	w.CatalogLocator = logical.NewCatalogLocator(all...)
	return w
}

func (s *Table) table(t testing.TB, id catalog.TableID) *catalog.Table {
	t.Helper()
	table := &catalog.Table{ID: id, Schema: catalog.DefaultSchema, Name: s.Name, Version: 1, Replicas: 1}
	for _, c := range s.Columns {
		var name, kind string
		if _, err := fmt.Sscanf(c, "%s %s", &name, &kind); err != nil {
			t.Fatalf("column %q: %v", c, err)
		}
		nullable := kind[len(kind)-1] == '?'
		if nullable {
			kind = kind[:len(kind)-1]
		}
		dt, err := catalog.ParseType(kind)
		if err != nil {
			t.Fatal(err)
		}
		table.Columns = append(table.Columns, catalog.Column{Name: name, Type: dt, Nullable: nullable})
	}
	for _, k := range s.Key {
		table.PrimaryKey = append(table.PrimaryKey, table.Column(k))
	}
	table.Partitioning.Kind = catalog.Unpartitioned
	var ranges []catalog.BucketRange
	if len(s.Hash) > 0 {
		table.Partitioning = catalog.Partitioning{Kind: catalog.Hash, Buckets: Buckets}
		for _, c := range s.Hash {
			table.Partitioning.Columns = append(table.Partitioning.Columns, table.Column(c))
		}
		if len(s.Tablets) > 0 {
			var err error
			if ranges, err = catalog.BucketRanges(Buckets, len(s.Tablets)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i, tablet := range s.Tablets {
		d := catalog.Tablet{ID: tablet}
		if ranges != nil {
			d.BucketLow, d.BucketHigh = ranges[i].Low, ranges[i].High
		}
		table.Tablets = append(table.Tablets, d)
	}
	return table
}

// Scan returns a scan of the named columns of a table, or of all columns if none is
// named.
func (w *Catalog) Scan(table string, columns ...string) *logical.Scan {
	t := w.Tables[table]
	n := &logical.Scan{Table: t}
	if len(columns) == 0 {
		for i := range t.Columns {
			n.Projection = append(n.Projection, i)
		}
	}
	for _, c := range columns {
		n.Projection = append(n.Projection, t.Column(c))
	}
	return n
}

// IDs returns a list of tablet ids.
func IDs(ids ...catalog.TabletID) []catalog.TabletID { return ids }

// ABC returns tables a, b and c, with 1,000, 100 and 10 rows in one tablet each.
func ABC(t testing.TB) *Catalog {
	return NewCatalog(t,
		Table{Name: "a", Columns: []string{"a1 bigint", "a2 bigint", "a3 bigint?"}, Key: []string{"a1"}, Hash: []string{"a1"}, Tablets: IDs(1), Rows: 1000, Bytes: 24000},
		Table{Name: "b", Columns: []string{"b1 bigint", "b2 bigint"}, Key: []string{"b1"}, Hash: []string{"b1"}, Tablets: IDs(2), Rows: 100, Bytes: 1600},
		Table{Name: "c", Columns: []string{"c1 bigint", "c2 integer"}, Key: []string{"c1"}, Hash: []string{"c1"}, Tablets: IDs(3), Rows: 10, Bytes: 120},
	)
}

// ThreeTablets describes a table t with three tablets.
func ThreeTablets(rows, bytes uint64) Table {
	return Table{
		Name: "t", Columns: []string{"id bigint", "g bigint", "v bigint", "score bigint", "a bigint", "b bigint"},
		Hash: []string{"id"}, Tablets: IDs(1, 2, 3), Rows: rows, Bytes: bytes,
	}
}
