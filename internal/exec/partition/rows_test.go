package partition_test

import (
	"context"
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/cutoff"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/partition"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

var (
	firstColumn = []int{0}
	everything  = partition.Range{To: partition.Count}
)

func hashesOf(b *columnar.Batch) []uint64 {
	return (&hashing.PartitionHasher{Keys: firstColumn}).Hash(b)
}

func add(t *testing.T, rows *partition.Rows, batches ...*columnar.Batch) {
	t.Helper()
	for _, b := range batches {
		if b.Rows() == 0 {
			continue
		}
		if err := rows.Add(t.Context(), b, hashesOf(b)); err != nil {
			t.Fatal(err)
		}
	}
}

// readAll reads one partition after another, and checks that each row is in its partition and has its hash.
func readAll(t *testing.T, rows *partition.Rows) (all []vectest.Row) {
	t.Helper()
	var reader partition.Reader
	for i := range partition.Count {
		err := reader.Each(t.Context(), []*partition.Rows{rows}, partition.Range{From: i, To: i + 1}, func(b *columnar.Batch, halves []uint32) error {
			for row, hash := range hashesOf(b) {
				if int(hash/(1<<64/partition.Count)) != i || uint32(hash) != halves[row] {
					t.Fatalf("partition %d has hash %x as %x", i, hash, halves[row])
				}
			}
			all = append(all, vectest.RowsOf(b)...)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func free(t *testing.T, rows *partition.Rows, budget *mem.Budget, space *mem.SpillSpace) {
	t.Helper()
	if err := rows.Free(); err != nil || space.Used() != 0 {
		t.Errorf("%d bytes stay on disk: %v", space.Used(), err)
	}
	vectest.MustBeEmpty(t, budget)
}

func TestRowsOfAllTypesComeBack(t *testing.T) {
	defer threshold.Shrink()()
	spills := 0
	for seed := range uint64(40) {
		g := vectest.NewGenerator(seed)
		g.Distinct = 1000
		types := []arrow.DataType{catalog.BigInt, catalog.Text, vectest.ListType}[:1+g.IntN(3)]
		for range 3 {
			types = append(types, vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))])
		}
		schema, budget := vectest.Schema(types...), mem.NewBudget("query", 0, nil)
		space := mem.NewSpillSpace(t.TempDir(), 0, budget, nil)
		rows := partition.NewRows(schema, firstColumn, budget, []int64{16 << 10, 1 << 30}[seed%2], space)
		rows.KeepHashes()
		var batches []*columnar.Batch
		for range 40 {
			batches = append(batches, g.Batches(schema, 30)...)
		}
		add(t, rows, batches...)
		want := vectest.SortedTexts(vectest.RowsOf(batches...))
		vectest.EqualTexts(t, vectest.SortedTexts(readAll(t, rows)), want)
		if rows.Spilled() {
			spills++
		}
		var drained []vectest.Row
		err := rows.Drain(t.Context(), func(b *columnar.Batch) error {
			drained = append(drained, vectest.RowsOf(b)...)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		vectest.EqualTexts(t, vectest.SortedTexts(drained), want)
		free(t, rows, budget, space)
	}
	if spills != 20 {
		t.Errorf("%d runs have spilled", spills)
	}
}

// numbered returns batches of a key from 0 on, and a sum of 16 bytes.
func numbered(batches int, sum func(key int64) [2]int64) (*arrow.Schema, []*columnar.Batch) {
	const n = columnar.BatchRows
	schema := vectest.Schema(catalog.BigInt, catalog.Decimal(38, 0))
	var all []*columnar.Batch
	for lo := int64(0); len(all) < batches; lo += n {
		sums := make([][2]int64, n)
		for i := range sums {
			sums[i] = sum(lo + int64(i))
		}
		keys := vectest.Ints(catalog.BigInt, n, func(i int) int64 { return lo + int64(i) })
		all = append(all, &columnar.Batch{Len: n, Cols: []*columnar.Vector{keys, {Type: schema.Field(1).Type, Len: n, Data: columnar.Bytes(sums)}}})
	}
	return schema, all
}

func signed(x int64) [2]int64 { return [2]int64{x, x >> 63} }

func TestSumsWidenAtEachBorder(t *testing.T) {
	borders := [][2]int64{
		signed(math.MaxInt16), signed(math.MinInt16), signed(math.MaxInt16 + 1), signed(math.MinInt16 - 1),
		signed(math.MinInt32), signed(math.MaxInt32 + 1), signed(math.MinInt32 - 1), signed(math.MinInt64), {math.MinInt64, 0}, {0, -1},
	}
	for _, border := range borders {
		schema, batches := numbered(2, func(key int64) [2]int64 {
			if key == columnar.BatchRows+1 {
				return border
			}
			return signed(key%5 - 2)
		})
		rows := partition.NewRows(schema, firstColumn, nil, 1<<30, nil)
		rows.KeepHashes()
		add(t, rows, batches...)
		vectest.EqualTexts(t, vectest.SortedTexts(readAll(t, rows)), vectest.SortedTexts(vectest.RowsOf(batches...)))
	}
}

func TestSmallSumsTakeLittleMemory(t *testing.T) {
	schema, batches := numbered(60, func(key int64) [2]int64 { return signed(key % 1000) })
	budget := mem.NewBudget("query", 0, nil)
	rows := partition.NewRows(schema, firstColumn, budget, 1<<30, nil)
	add(t, rows, batches...)
	if each := budget.Used() / int64(rows.Len()); each >= 24 {
		t.Errorf("a row takes %d bytes", each)
	}
}

func TestRowsSpillOnlyBeyondTheirShare(t *testing.T) {
	const share = 4 << 20
	schema, batches := numbered(200, func(key int64) [2]int64 { return [2]int64{key, key} })
	budget := mem.NewBudget("query", 4*share, nil)
	space := mem.NewSpillSpace(t.TempDir(), 0, budget, nil)
	rows := partition.NewRows(schema, firstColumn, budget, share, space)
	for _, b := range batches {
		add(t, rows, b)
		if rows.Full() || rows.Spilled() && budget.Used() < share/2 || budget.Used() > share+share/4 {
			t.Fatalf("%d rows hold %d bytes, and %d on disk", rows.Len(), budget.Used(), space.Used())
		}
	}
	if !rows.Spilled() {
		t.Fatal("nothing is spilled")
	}
	// Another operator takes the free memory, and gets that of the rows too.
	other := budget.Account("other")
	mem.Charge(other, 4*share)
	add(t, rows, batches[:20]...)
	if held := budget.Used() - other.Held(); held > share/2 {
		t.Errorf("the rows hold %d bytes of an exhausted budget", held)
	}
	other.Close()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	err := new(partition.Reader).Each(ended, []*partition.Rows{rows}, everything, func(*columnar.Batch, []uint32) error { return nil })
	if sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("error %v", err)
	}
	free(t, rows, budget, space)
}

func TestRowsOutliveAFullDisk(t *testing.T) {
	schema, batches := numbered(45, func(key int64) [2]int64 { return [2]int64{key, key} })
	budget := mem.NewBudget("query", 0, nil)
	space := mem.NewSpillSpace(t.TempDir(), 100<<10, budget, nil)
	rows := partition.NewRows(schema, firstColumn, budget, 4<<20, space)
	rows.KeepHashes()
	add(t, rows, batches...)
	if got := len(readAll(t, rows)); !rows.Full() || got != len(batches)*columnar.BatchRows {
		t.Errorf("%d rows are read, and full is %t", got, rows.Full())
	}
	free(t, rows, budget, space)
}

// TestSieveKeepsWholeGroupsThatMayWin has groups of one row, and a few groups with more.
func TestSieveKeepsWholeGroupsThatMayWin(t *testing.T) {
	const small, n = 30 * columnar.BatchRows, columnar.BatchRows
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt) // a key and a partial count
	rows := partition.NewRows(schema, firstColumn, nil, 1<<30, nil)
	rows.KeepHashes()
	counts := map[int64]int64{}
	addRows := func(n int, key, count func(int) int64) {
		add(t, rows, &columnar.Batch{Len: n, Cols: []*columnar.Vector{vectest.Ints(catalog.BigInt, n, key), vectest.Ints(catalog.BigInt, n, count)}})
		for i := range n {
			counts[key(i)] += count(i)
		}
	}
	for lo := 0; lo < small; lo += n {
		addRows(n, func(i int) int64 { return int64(lo + i) }, func(int) int64 { return 1 })
		addRows(20, func(i int) int64 { return int64(small + i) }, func(i int) int64 { return int64(1) << i })
	}
	for _, kth := range [][2]int64{{1, 100}, {2, 0}, {30 << 3, small + 3}, {30 << 3, small + 2}, {math.MaxUint16, 0}, {30 << 15, small + 15}} {
		row := cutoff.New([]planner.SortKey{{Column: 1, Descending: true}, {Column: 0}}, schema)
		row.Set([]*columnar.Vector{vectest.IntVector(kth[1:]), vectest.IntVector(kth[:1])})
		budget := mem.NewBudget("query", 0, nil)
		sieve, got := partition.NewSieve(row.Test(), 1, budget), map[int64]int64{}
		for _, round := range []partition.Round{partition.Sample, partition.Rest} {
			earlier := maps.Clone(got)
			err := sieve.Each(t.Context(), []*partition.Rows{rows}, everything, round, func(b *columnar.Batch, _ []uint32) error {
				for _, values := range vectest.RowsOf(b) {
					got[values[0].(int64)] += values[1].(int64)
				}
				return nil
			})
			if err != nil || slices.ContainsFunc(slices.Collect(maps.Keys(earlier)), func(key int64) bool { return got[key] != earlier[key] }) {
				t.Fatalf("a group is in both rounds, or %v", err)
			}
		}
		for key, count := range counts {
			wins := count > kth[0] || count == kth[0] && key <= kth[1]
			if got[key] != count && (wins || got[key] != 0) {
				t.Fatalf("cutoff %v: key %d has count %d of %d", kth, key, got[key], count)
			}
		}
		if len(got) > small/2 {
			t.Errorf("cutoff %v: %d groups pass", kth, len(got))
		}
		sieve.Close()
		vectest.MustBeEmpty(t, budget)
	}
}

func TestKeySampleEstimates(t *testing.T) {
	var sample partition.KeySample
	hashes := make([]uint64, 1000)
	for lo := 0; lo < 2_000_000; lo += len(hashes) {
		for i := range hashes {
			hashes[i] = hashing.Mix64(uint64(lo+i)/2, hashing.PartitionSeed)
		}
		sample.Add(hashes)
	}
	if keys := sample.Keys(); keys < 800_000 || keys > 1_200_000 {
		t.Errorf("a million keys are estimated at %d", keys)
	}
}
