package hashrun

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/internal/base/invariants/invariantstest"
	"skein/internal/base/threshold"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

type memory map[string][]byte

func (m memory) write(key, value []byte) error { m[string(key)] = value; return nil }

func (m memory) Value(key []byte, use func([]byte) error) error {
	if value, ok := m[string(key)]; ok {
		return use(value)
	}
	return fs.ErrNotExist
}

// build returns a run for each segment. hashes is by row id.
func build(t testing.TB, db memory, hashes []uint64, segmentRows int) (segments []*manifest.Entry, runs []*Run) {
	for first := 0; first < len(hashes); first += segmentRows {
		segments = append(segments, &manifest.Entry{FirstRow: uint64(first), Meta: &segment.Meta{Rows: segmentRows}})
		var b Builder
		b.Add(nil, segments, len(runs), func(row int) (uint64, bool) { return hashes[first+row], true })
		run, err := b.Write(DirectoryID+uint64(len(segments)), db.write)
		if err != nil {
			t.Fatal(err)
		}
		runs = append(runs, run)
	}
	return segments, runs
}

// findAll returns the rows that have one of the hashes, ascending.
func findAll(t *testing.T, db memory, run *Run, hashes []uint64) (ids []uint64, err error) {
	distinct := slices.Compact(slices.Sorted(slices.Values(hashes)))
	var probes []Probe
	for i, hash := range slices.Backward(distinct) {
		probes = append(probes, NewProbe(hash, i))
	}
	err = run.Find(db, Sort(probes), func(probe int, id uint64) {
		if ids = append(ids, id); hashes[id] != distinct[probe] {
			t.Fatalf("row %d has another hash", id)
		}
	})
	slices.Sort(ids)
	return ids, err
}

// skewed returns hashes of which the least, the greatest and one more fill many pages.
func skewed(n int) []uint64 {
	rng, hashes := rand.New(rand.NewPCG(1, 2)), make([]uint64, n)
	for i := range hashes {
		hashes[i] = [...]uint64{0, 1 << 63, 1<<64 - 1, rng.Uint64()}[min(rng.IntN(12), 3)]
	}
	return hashes
}

func TestMergeKeepsTheRowsThatAreLeft(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	db, hashes := memory{}, skewed(30_000)
	segments, runs := build(t, db, hashes, 5000)
	segments[3].Meta.Rows, segments[3].RowIDs = 200, manifest.NewRowIDs([]manifest.IDRun{{ID: 15_000}, {Row: 100, ID: 17_000}})
	segments = slices.Delete(segments, 1, 2)
	var want []uint64
	for _, s := range segments {
		for row := range s.Meta.Rows {
			want = append(want, s.RowID(row))
		}
	}
	slices.Reverse(runs)
	var merged *Run
	m, err := NewMerge(nil, DirectoryID+99, runs, segments, db.write)
	if err != nil {
		t.Fatal(err)
	}
	for merged == nil {
		var err error
		if merged, err = m.Step(db, 100); err != nil {
			t.Fatal(err)
		}
	}
	d, err := DecodeDirectory(Directory{}.With(7, merged, nil).Encode())
	if err != nil || len(d[7].covered) != 1 {
		t.Fatalf("the directory is %v: %v", d, err)
	}
	if got, err := findAll(t, db, d[7].Runs()[0], hashes); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%d rows, want %d: %v", len(got), len(want), err)
	}
}

func TestDamageNeverHidesARow(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	db, hashes := memory{}, skewed(300)
	_, runs := build(t, db, hashes, len(hashes))
	for key, part := range db {
		for at := range part {
			part[at] ^= 1 << (at % 8)
			if _, err := findAll(t, db, runs[0], hashes); !errors.Is(err, ErrDamaged) {
				t.Fatalf("byte %d of part %x: %v", at, key, err)
			}
			part[at] ^= 1 << (at % 8)
			runs[0].damage.Store(nil)
		}
	}
}

func TestSizeAndFalsePositives(t *testing.T) {
	rng, db := rand.New(rand.NewPCG(3, 4)), memory{}
	hashes, others := make([]uint64, 100_000), make([]Probe, 100_000)
	for i := range hashes {
		hashes[i], others[i] = rng.Uint64(), NewProbe(rng.Uint64(), i)
	}
	_, runs := build(t, db, hashes, len(hashes))
	passed, err := runs[0].filter(db, Sort(others))
	if err != nil || len(passed) > len(others)/100 || runs[0].bytes > BytesPerRow*len(hashes) {
		t.Fatalf("%d other keys pass, in %d bytes: %v", len(passed), runs[0].bytes, err)
	}
}

func TestAssertionOfDisjointRunsFires(t *testing.T) {
	_, runs := build(t, memory{}, skewed(10), 10)
	invariantstest.Expect(t, "two runs cover row 0", func() { Directory{}.With(0, runs[0], nil).With(0, runs[0], nil) })
}

func TestAssertionOfOrderFires(t *testing.T) {
	w := newWriter(DirectoryID+1, []extent{{Range: Range{0, 2}}}, 2, 2, memory{}.write)
	invariantstest.Expect(t, "hash 1 after 2", func() { w.add([]entry{{2, 0}, {1, 1}}) })
}

func FuzzDecodeDirectory(f *testing.F) {
	db := memory{}
	_, runs := build(f, db, skewed(300), 300)
	encoded, _ := CutSum(Directory{}.With(0, runs[0], nil).Encode())
	f.Add(encoded, uint64(0))
	f.Fuzz(func(_ *testing.T, b []byte, hash uint64) {
		d, _ := DecodeDirectory(AppendSum(slices.Clone(b)))
		for _, run := range d[0].Runs() {
			_ = run.Find(db, []Probe{NewProbe(hash, 0)}, func(int, uint64) {})
		}
	})
}
