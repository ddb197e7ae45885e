package manifest

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/storage/internal/segment"
)

func TestAddRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		var ids []uint64
		for range rng.IntN(6) {
			first, step := rng.Uint64N(1<<17)+rng.Uint64N(2)*(1<<32-1<<16), 1+rng.Uint64N(4)/3
			for i := range rng.Uint64N(3 * longRun) {
				ids = append(ids, first+i*step)
			}
		}
		if len(ids) > 0 && rng.IntN(2) == 0 {
			ids[rng.IntN(len(ids))] = 7
		}
		set := NewRowSet(ids)
		if slices.Sort(ids); !slices.Equal(set.ToArray(), slices.Compact(ids)) {
			t.Fatalf("the set has %d ids", set.GetCardinality())
		}
	}
}

func TestWholeSegments(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 100 {
		var segments []*Entry
		var ids, left []uint64
		var want []int
		next := rng.Uint64N(2) * (1<<32 - 3*longRun)
		for i := range 6 {
			s := &Entry{FirstRow: next, Meta: &segment.Meta{Rows: longRun + rng.IntN(3)*rng.IntN(longRun)}}
			var all []uint32
			var named []uint64
			for row := range s.Meta.Rows {
				all, named = append(all, uint32(row)), append(named, next+uint64(row))
			}
			if marks, _ := s.Deletes.With(len(all), all, 9); !bytes.Equal(marks.Encode(), AllDeletedAt(len(all), 9).Encode()) {
				t.Fatalf("AllDeletedAt of %d rows differs from With", len(all))
			}
			switch at := rng.IntN(len(all)); rng.IntN(5) {
			case 0:
				named = slices.Delete(named, at, at+1)
				left = append(left, named...)
			case 1:
				s.Deletes, left = NewDeleteBitmap(len(all), []Tombstone{{uint32(at), 5}}), append(left, named...)
			case 2:
				s.Dropped, left = 5, append(left, named...)
			default:
				want = append(want, i)
			}
			segments, ids, next = append(segments, s), append(ids, named...), next+uint64(len(all))
		}
		set := NewRowSet(ids)
		if whole, rest := WholeSegments(segments, &set); !slices.Equal(whole, want) || !slices.Equal(rest.ToArray(), left) || !slices.Equal(set.ToArray(), ids) {
			t.Fatalf("segments %v and %d other rows, want %v and %d", whole, rest.GetCardinality(), want, len(left))
		}
	}
}
