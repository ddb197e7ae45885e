package backup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"

	"skein/cmd/skein/internal/backupstore"
)

func fileWithIDs(ids []uint32) storedFile {
	source := &backupstore.Source{First: slices.Min(ids), Last: slices.Max(ids)}
	return storedFile{candidate: candidate{file: file{Path: fmt.Sprint(source.First, "-", len(ids)), Source: source}}, ids: ids}
}

// Rows are appended, deleted, and come back, as in a base backup of an earlier moment. Interrupted backups leave files.
func TestChosenFilesHaveEachRowOnceAndInOrder(t *testing.T) {
	for seed := range uint64(30) {
		random, live, next := rand.New(rand.NewPCG(seed, 0)), roaring.New(), uint64(0)
		var files []storedFile
		for step := range 200 {
			switch random.IntN(6) {
			case 0:
				live.Remove(uint32(random.Uint64N(next + 1)))
			case 1:
				from := random.Uint64N(next + 1)
				live.RemoveRange(from, from+random.Uint64N(300))
			case 2:
				live.Add(uint32(random.Uint64N(next + 1)))
			default:
				n := 1 + random.Uint64N(1<<random.IntN(9))
				live.AddRange(next, next+n)
				next += n
			}
			mayDelete := random.IntN(20) > 0
			kept, missing := chooseFiles(slices.Clone(files), live, mayDelete)
			if missing.rows > 0 {
				ids := slices.DeleteFunc(live.ToArray(), func(id uint32) bool { return id < missing.first || id > missing.last })
				if int64(len(ids)) != missing.rows {
					t.Fatalf("seed %d, step %d: %+v has %d rows", seed, step, missing, len(ids))
				}
				kept = append(kept, fileWithIDs(ids))
			}
			slices.SortFunc(kept, func(a, b storedFile) int { return int(a.Source.First) - int(b.Source.First) })
			var restored []uint32
			for _, f := range kept {
				left := slices.DeleteFunc(slices.Clone(f.ids), func(id uint32) bool { return !live.Contains(id) })
				if deleted := len(f.ids) - len(left); deleted*deletedShare > len(f.ids) || deleted > 0 && !mayDelete {
					t.Fatalf("seed %d, step %d: a file of %d rows stays with %d deleted ones", seed, step, len(f.ids), deleted)
				}
				restored = append(restored, left...)
			}
			if !slices.Equal(restored, live.ToArray()) || len(kept) > 16 {
				t.Fatalf("seed %d, step %d: %d files have %d rows, of %d", seed, step, len(kept), len(restored), live.GetCardinality())
			}
			if interrupted := random.IntN(8) == 0; interrupted {
				files = append(files, kept...)
			} else {
				files = kept
			}
		}
	}
}

func TestSteadyAppendsCopyEachRowAFewTimes(t *testing.T) {
	const appends, each = 500, 10
	live, copied := roaring.New(), int64(0)
	var files []storedFile
	for i := range uint64(appends) {
		live.AddRange(i*each, (i+1)*each)
		var missing idRange
		files, missing = chooseFiles(files, live, true)
		files, copied = append(files, fileWithIDs(live.ToArray()[missing.first:])), copied+missing.rows
		if len(files) > 10 {
			t.Fatalf("%d appends leave %d files", i, len(files))
		}
	}
	if copied > 9*appends*each {
		t.Errorf("%d rows were copied for %d", copied, appends*each)
	}
}

func TestInterleavedParts(t *testing.T) {
	parts := []part{{Tablet: 1, Last: 9}, {Tablet: 1, First: 10, Last: 19}, {Tablet: 2, Last: 30}, {Tablet: 2, First: 5, Last: 9}, {Tablet: 2, First: 7, Last: 8}}
	if got := interleaved(parts); !slices.Equal(got, []int64{2}) {
		t.Errorf("the interleaved tablets are %v", got)
	}
}
