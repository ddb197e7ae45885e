package storage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/schema/roworigin"
	"skein/storage/internal/vectortest"
)

// originsOf returns the origin of each row of some tablets by its key, and how many of the origins are stored.
func originsOf(t *testing.T, at uint64, tablets ...*Tablet) (origins map[int64][2]int64, stored int) {
	origins = map[int64][2]int64{}
	for _, tab := range tablets {
		rows := drain(t, mustSnapshot(t, tab, at), ScanOptions{Table: roworigin.With(tab.Table()), Columns: []int{0, 2, 3}, RowIDs: true, Parallelism: 1})
		for i := range rows.Len {
			value := func(column int) int64 { return columnar.Values[int64](rows.Cols[column])[i] }
			origins[value(0)] = [2]int64{int64(tab.id), value(3)}
			if !rows.Cols[1].IsNull(i) {
				origins[value(0)] = [2]int64{value(1), value(2)}
				stored++
			}
		}
	}
	return origins, stored
}

func TestRowsKeepTheirOriginsThroughCopiesAndCompaction(t *testing.T) {
	table, s := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt), openQuiet(t, t.TempDir(), Options{CompactAfter: 2})
	var wanted bool
	s.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Origins: wanted}, true })
	now, lastTablet := uint64(1), catalog.TabletID(1)
	write := func(tab *Tablet, from int64) {
		var keys []int64
		for k := range int64(100) {
			keys = append(keys, from+k)
		}
		now++
		seg := encoded(t, table, vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(keys...)))
		apply(t, tab, Commit{Txn: fmt.Sprint(now), Timestamp: now, Inline: seg.Parts()[0], OnConflict: OnConflictReplace})
	}
	reshape := func(splitter *catalog.Splitter, targets int, sources ...*Tablet) []*Tablet {
		c, next := &copied{t: t, rng: rand.New(rand.NewPCG(1, 1))}, make([]uint64, targets)
		c.steps = 1000 * int(lastTablet) // The targets get the outcomes of earlier copies, whose names must differ.
		for range targets {
			lastTablet++
			c.targets = append(c.targets, numberedTablet(t, s, table, lastTablet))
		}
		for _, source := range sources {
			copying := source.NewCopy(splitter, next, 0)
			defer copying.Release()
			if _, err := copying.Round(t.Context(), c.take); err != nil {
				t.Fatal(err)
			}
		}
		return c.targets
	}
	first := numberedTablet(t, s, table, lastTablet)
	write(first, 0)
	tablets := reshape(nil, 1, first)
	if _, stored := originsOf(t, now, tablets...); stored != 0 {
		t.Errorf("%d origins are stored before the first backup", stored)
	}

	wanted = true
	for round := range int64(3) {
		write(tablets[0], 60*round+60) // It replaces some rows, and compaction joins it with rows that store their origins.
		want, _ := originsOf(t, now, tablets...)
		if err := compactFully(tablets[0]); err != nil {
			t.Fatal(err)
		}
		tablets = reshape(nil, 1, reshape(&catalog.Splitter{Columns: []int{1}, Buckets: 16, Bucket: 7}, 2, tablets...)...)
		if got, stored := originsOf(t, now, tablets...); !maps.Equal(got, want) || stored != len(want) {
			t.Fatalf("round %d: %d origins are stored. They are %v, and not %v", round, stored, got, want)
		}
	}
}
