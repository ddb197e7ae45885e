package idlist

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// sortedByKey returns the ids of rows with random keys, in the order of those keys.
func sortedByKey(rows, keys int) []int64 {
	random, byKey := rand.New(rand.NewPCG(1, 1)), make([][]int64, keys)
	for id := range int64(rows) {
		key := random.IntN(keys)
		byKey[key] = append(byKey[key], 1<<40+id)
	}
	return slices.Concat(byKey...)
}

func TestCompactListHasTheIDs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		span := rapid.SampledFrom([]int64{1, 2, 5000, maxSpan - 1, maxSpan, maxSpan + 1, 1 << 50}).Draw(t, "span")
		var ids []int64
		for range rapid.IntRange(1, 6).Draw(t, "keys") {
			id, step := rapid.Int64Range(0, span-1).Draw(t, "first"), rapid.Int64Range(1, span).Draw(t, "step")
			random := rand.New(rand.NewPCG(uint64(id), 0))
			for range rapid.IntRange(1, 700).Draw(t, "rows") {
				ids, id = append(ids, 77+id), (id+1+random.Int64N(step))%span
			}
		}
		stored := EncodeCompact(ids)
		if usual := Encode(ids, nil); len(stored) > len(usual) {
			t.Fatalf("%d bytes, against %d of the usual list", len(stored), len(usual))
		}
		l, err := open(stored)
		if err != nil {
			t.Fatal(err)
		}
		from := rapid.IntRange(0, len(ids)).Draw(t, "from")
		for _, r := range [][2]int{{0, from}, {from, len(ids)}} {
			if got, err := l.Append(nil, r[0], r[1]); err != nil || !slices.Equal(got, ids[r[0]:r[1]]) {
				t.Fatalf("the ids %v differ: %v", r, err)
			}
		}
	})
}

// The code must hold any frame, also one for which a cascade would be chosen.
func TestExtremeGaps(t *testing.T) {
	const last = maxSpan - 1
	for _, ids := range [][]int64{{5}, {5, 5, 5}, {0, last}, {last, 0}, {last, last, 0, 0}, append(slices.Repeat([]int64{0, 1}, 15), last), append(sortedByKey(31, 1), 1<<40+last)} {
		got, z := make([]int64, len(ids)), ZoneOf(ids)
		if err := decodeGaps(got, appendGaps(nil, ids, z), z, 0); err != nil || !slices.Equal(got, ids) {
			t.Errorf("got %v, want %v: %v", got, ids, err)
		}
	}
}

// A row's key has 8 bits of information, and the positions of one key's rows 1.44 more.
func TestCompactListIsNearItsEntropy(t *testing.T) {
	ids := sortedByKey(MaxRows, 256)
	if got := 8 * float64(len(EncodeCompact(ids))) / MaxRows; got > 10 {
		t.Errorf("%.2f bits for each id", got)
	}
}

func BenchmarkDecode(b *testing.B) {
	ids := sortedByKey(MaxRows, 256)
	for name, stored := range map[string][]byte{"usual": Encode(ids, nil), "compact": EncodeCompact(ids)} {
		b.Run(name, func(b *testing.B) {
			l, err := open(stored)
			for err == nil && b.Loop() {
				_, err = l.Append(ids[:0], 0, MaxRows)
			}
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(8*float64(len(stored))/MaxRows, "bits/id")
		})
	}
}
