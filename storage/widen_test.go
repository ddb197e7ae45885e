package storage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/widening"
	"skein/sqlstate"
	"skein/storage/internal/vectortest"
)

// widenedTables are three versions of a table: a key, an integer and an indexed decimal. limits has a bound for their values.
func widenedTables() (tables []*catalog.Table, limits []int64) {
	tables = []*catalog.Table{
		vectortest.TableOf([]int{0}, catalog.SmallInt, catalog.SmallInt, catalog.Decimal(5, 2)),
		vectortest.TableOf([]int{0}, catalog.Integer, catalog.Integer, catalog.Decimal(12, 2)),
		vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt, catalog.Decimal(30, 2)),
	}
	tables[2].Columns[2].WasShortDecimal = true
	for i, table := range tables {
		table.Version, table.Indexes = uint64(i+1), []catalog.Index{{Name: "by_price", Columns: []int{3}}}
	}
	return tables, []int64{1<<15 - 1, 1<<31 - 1, 1 << 62}
}

// columnOf returns integers in the type of a column.
func columnOf(table *catalog.Table, column int, values ...int64) *columnar.Vector {
	v, _ := widening.Resize(vectortest.Ints(values...), catalog.PhysicalType(table.Columns[column].Type))
	return v
}

// widenedRows are the rows of such a table. The second and third column have the same values.
type widenedRows struct{ keys, values []int64 }

func (r widenedRows) batch(table *catalog.Table) *columnar.Batch {
	return vectortest.BatchOf(columnOf(table, 0, r.keys...), columnOf(table, 1, r.values...), columnOf(table, 2, r.values...))
}

// check scans a tablet with a predicate on each column. A scan may return further rows, but must not miss or change one.
func (r widenedRows) check(t *testing.T, rng *rand.Rand, tab *Tablet, table *catalog.Table, ts uint64) {
	t.Helper()
	s, byKey := mustSnapshot(t, tab, ts), map[int64]int64{}
	defer s.Release()
	for i, key := range r.keys {
		byKey[key] = r.values[i]
	}
	for column, values := range [][]int64{r.keys, r.values, r.values} {
		op, bound := []Op{OpEqual, OpLess, OpGreaterEqual}[rng.IntN(3)], values[rng.IntN(len(values))]
		matches := func(x int64) bool {
			return op == OpEqual && x == bound || op == OpLess && x < bound || op == OpGreaterEqual && x >= bound
		}
		got := drain(t, s, ScanOptions{Table: table, Columns: []int{0, 1, 2}, Predicates: []Predicate{{Column: column, Op: op, Values: []any{bound}}}})
		var read [3][]int64
		for c, v := range got.Cols {
			wide, _ := widening.Resize(v, catalog.BigInt)
			read[c] = columnar.Values[int64](wide)
		}
		for row, key := range read[0] {
			if want, ok := byKey[key]; !ok || read[1][row] != want || read[2][row] != want {
				t.Fatalf("version %d reads the row %d, %d, %d", table.Version, key, read[1][row], read[2][row])
			}
		}
		count := func(values []int64) int {
			return len(slices.DeleteFunc(slices.Clone(values), func(x int64) bool { return !matches(x) }))
		}
		if count(read[column]) != count(values) {
			t.Fatalf("version %d finds %d rows, not %d, with operator %d and %d in column %d", table.Version, count(read[column]), count(values), op, bound, column)
		}
	}
}

// One replica learns each type before the rows that have it, and one afterwards. Both compact at random times.
func TestWidenedColumns(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		rng, options, must := rand.New(rand.NewPCG(seed, 1)), epochClock(), (&twins{T: t}).must
		tables, limits := widenedTables()
		for _, table := range tables {
			table.SortKey = []catalog.SortColumn{{Column: 3}}[:seed%2]
		}
		options.CompactAfter = 2
		early, late := mustTablet(t, openQuiet(t, t.TempDir(), options), tables[0]), mustTablet(t, openQuiet(t, t.TempDir(), options), tables[0])
		var all widenedRows
		var past []func(*Tablet)
		ts := uint64(0)
		commit := func(want Outcome, table *catalog.Table, rows widenedRows) {
			ts += modelTick
			part := encodedAs(t, bothFormats[rng.IntN(2)], table, rows.batch(table)).Parts()[0]
			for _, tab := range []*Tablet{early, late} {
				mustOutcome(t, tab, want, Commit{Txn: fmt.Sprint(ts), Timestamp: ts, Inline: part})
			}
		}
		for version, table := range tables {
			must(early.SetTable(table))
			for range 4 {
				var rows widenedRows
				limit, distinct := limits[rng.IntN(version+1)], []int{1, 5, 5000}[rng.IntN(3)]
				for range []int{1, 70, 5000, 5000}[rng.IntN(4)] {
					key := int64(len(all.keys) + len(rows.keys)) // Keys ascend, and would not if they were truncated.
					if version > 0 {
						key += 2 * limits[version-1]
					}
					value := limit - 2*(limit/5000)*int64(rng.IntN(distinct))
					rows.keys, rows.values = append(rows.keys, key), append(rows.values, value)
				}
				commit(Committed, table, rows)
				all.keys, all.values = append(all.keys, rows.keys...), append(all.values, rows.values...)
				commit(Aborted, table, widenedRows{[]int64{all.keys[rng.IntN(len(all.keys))]}, []int64{0}})
				for _, tab := range []*Tablet{early, late} {
					if rng.IntN(2) == 0 {
						settle(t, tab)
					}
					all.check(t, rng, tab, table, ts)
					for _, check := range past {
						check(tab)
					}
				}
			}
			must(late.SetTable(table))
			if checksumOf(t, early, table) != checksumOf(t, late, table) {
				t.Fatalf("the replicas differ at version %d", table.Version)
			}
			rows, then := all, ts
			past = append(past, func(tab *Tablet) { rows.check(t, rng, tab, table.At(then), then) })
		}
	}
}

func TestOutdatedTypeTruncatesOnlyHistory(t *testing.T) {
	t.Parallel()
	tables, _ := widenedTables()
	options := epochClock()
	options.CompactAfter = 2
	tab := mustTablet(t, openQuiet(t, t.TempDir(), options), tables[0])
	old := widenedRows{[]int64{1, 2}, []int64{-5, 6}}
	insert(t, tab, "old", modelTick, old.batch(tables[0]))
	(&twins{T: t}).must(tab.SetTable(tables[2]))
	insert(t, tab, "new", 2*modelTick, widenedRows{[]int64{1 << 32, 1<<32 + 1}, []int64{1 << 40, 7}}.batch(tables[2]))
	settle(t, tab)
	if n := len(tab.views.current().manifest); n != 1 {
		t.Fatalf("%d segments", n)
	}
	old.check(t, rand.New(rand.NewPCG(1, 2)), tab, tables[0].At(modelTick), modelTick) // The cache now has truncated values.
	scanners, err := mustSnapshot(t, tab, 2*modelTick).Scan(ScanOptions{Table: tables[0], Columns: []int{0, 1, 2}})
	if err == nil {
		_, err = scanners[0].Next(t.Context())
	}
	if sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		t.Errorf("a scan of current rows with the old types: %v", err)
	}
	if err := tab.SetTable(tables[1]); err == nil {
		t.Error("the tablet took narrower types")
	}
}

// The old segment stays, and its zone maps still skip blocks and give the planner its bounds.
func TestWideningRewritesNothing(t *testing.T) {
	t.Parallel()
	tables, _ := widenedTables()
	must, rows := (&twins{T: t}).must, widenedRows{vectortest.Sequence(0, 20_000), vectortest.Sequence(-10_000, 20_000)}
	tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), tables[0])
	insert(t, tab, "old", 1, rows.batch(tables[0]))
	must(tab.Vacuum(t.Context()))
	before := tab.views.current().manifest[0].ID
	must(tab.SetTable(tables[2]))
	must(tab.Vacuum(t.Context()))
	if tab.views.current().manifest[0].ID != before {
		t.Error("the segment was rewritten")
	}
	for column := 1; column <= 2; column++ {
		if got := readAll(t, tab, 1, Predicate{Column: column, Op: OpLess, Values: []any{int64(-9000)}}); got.Len != columnar.BatchRows {
			t.Errorf("a scan of column %d reads %d rows", column, got.Len)
		}
		want := catalog.AppendKey(nil, []*columnar.Vector{columnOf(tables[2], column, -10_000)}, 0)
		if got := mustSnapshot(t, tab, 1).Stats().Columns[column].MinKey; !slices.Equal(got, want) {
			t.Errorf("the minimum of column %d is %x", column, got)
		}
	}
}

// A replica that is behind in its log, and ahead in its metadata, has merged the patch's rows with wider ones.
func TestPatchOfEarlierTypes(t *testing.T) {
	t.Parallel()
	tables, _ := widenedTables()
	must := (&twins{T: t}).must
	sharing := mustTablet(t, openQuiet(t, t.TempDir(), Options{CompactAfter: 2}), tables[0])
	rebuilding := mustTablet(t, openQuiet(t, t.TempDir(), Options{CompactAfter: 2}), tables[0])
	for _, tab := range []*Tablet{sharing, rebuilding} {
		insert(t, tab, "a", 1, widenedRows{[]int64{1, 2}, []int64{-1, -2}}.batch(tables[0]))
		insert(t, tab, "b", 2, widenedRows{[]int64{3, 4}, []int64{-3, -4}}.batch(tables[0]))
	}
	patch := patchOf(t, sharing, "patch", 1, []uint64{0, 1}, columnOf(tables[0], 1, -7, -7))
	must(rebuilding.SetTable(tables[2]))
	settle(t, rebuilding)
	for _, tab := range []*Tablet{sharing, rebuilding} {
		commitStaged(t, tab, "patch", 3, 1, patch)
		must(tab.SetTable(tables[2]))
		expectColumns(t, tab, 3, []*columnar.Vector{
			columnOf(tables[2], 0, 3, 4, 1, 2), columnOf(tables[2], 1, -3, -4, -7, -7), columnOf(tables[2], 2, -3, -4, -1, -2),
		})
	}
}
