package storage

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/storage/internal/vectortest"
)

// eventRows returns a primary key, one of 1,500 tenants with a Zipf distribution, and a value for some row numbers.
func eventRows(numbers []int64, randomKeys bool) *columnar.Batch {
	keys, tenants, values := numbers, make([]int64, len(numbers)), make([]int64, len(numbers))
	for i, n := range numbers {
		values[i] = int64(xxhash.Sum64(wire.BigEndian64(uint64(n))) >> 1)
		tenants[i] = int64(math.Pow(1500, float64(uint32(values[i]))/(1<<32)))
	}
	if randomKeys {
		keys = values
	}
	return vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(tenants...), vectortest.Ints(values...))
}

func eventsTablet(t testing.TB, opts Options, rows int64, randomKeys bool) *Tablet {
	tab := mustTablet(t, openQuiet(t, t.TempDir(), opts), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt, catalog.BigInt))
	for numbers := range slices.Chunk(vectortest.Sequence(0, rows), SegmentRows) {
		txn := fmt.Sprint("load", numbers[0])
		commitStaged(t, tab, txn, 10, 0, stages(txn, 0, encoded(t, tab.Table(), eventRows(numbers, randomKeys))))
	}
	return tab
}

// BenchmarkSortedWrites compares reads and writes of random rows before and after sorting. The small cache is a tenth of
// the table. Run it with -benchtime 5000x, because the writes use up the rows.
func BenchmarkSortedWrites(b *testing.B) {
	const rows = 16 * SegmentRows
	for _, layout := range []string{"ascending", "random", "sorted"} {
		for _, cacheMiB := range []int64{256, 2} {
			b.Run(fmt.Sprintf("%s/cache=%d", layout, cacheMiB), func(b *testing.B) {
				tab := eventsTablet(b, Options{CacheBytes: cacheMiB << 20}, rows, layout == "random")
				if layout == "sorted" {
					sortForTest(b, tab, 1, SegmentRows)
				}
				indexFully(b, tab)
				benchmarkWrites(b, tab, layout == "random")
			})
		}
	}
}

// benchmarkWrites reports the time per row.
func benchmarkWrites(b *testing.B, tab *Tablet, randomKeys bool) {
	unused := vectortest.Sequence(0, int64(tab.Rows()))
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(unused), func(i, j int) { unused[i], unused[j] = unused[j], unused[i] })
	run := func(name string, n int, use func(numbers []int64)) {
		b.Run(fmt.Sprint(name, n), func(b *testing.B) {
			if b.N > len(unused) {
				b.Skip("too few rows are left")
			}
			for numbers := range slices.Chunk(unused[:b.N], n) {
				slices.Sort(numbers)
				use(numbers)
			}
			unused = unused[b.N:]
		})
	}
	commit := func(c Commit) {
		c.Txn, c.Timestamp = fmt.Sprint(tab.Applied()), tab.LastTimestamp()+1
		mustOutcome(b, tab, Committed, c)
	}
	run("read", 1, func(numbers []int64) {
		key := catalog.AppendKey(nil, eventRows(numbers, randomKeys).Cols[:1], 0)
		if row, err := tab.LookUp(10, nil, key, ScanOptions{Columns: []int{1, 2}}); row == nil {
			b.Fatal("no row: ", err)
		}
	})
	for _, n := range []int{1, 1000} {
		run("delete", n, func(numbers []int64) {
			commit(Commit{InlineDelete: columnar.Values[uint64](vectortest.Ints(numbers...))[:len(numbers)]})
		})
	}
	for _, n := range []int{1000, 1} {
		run("upsert", n, func(numbers []int64) {
			commit(Commit{Inline: encoded(b, tab.Table(), eventRows(numbers, randomKeys)).Parts()[0], OnConflict: OnConflictReplace})
		})
	}
}
