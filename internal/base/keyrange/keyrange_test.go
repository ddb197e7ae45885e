package keyrange

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestCoalesceFindsTheRunsOfATablet(t *testing.T) {
	blocks := []Run{{1000, 1099, 100}, {0, 99, 100}, {99, 199, 100}, {210, 299, 100}, {300, 999, 100}, {5, 1090, 3}}
	if got, want := Coalesce(blocks, 100), (Runs{{0, 299, 300}, {1000, 1099, 100}}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	blocks = nil
	for i := range int64(MaxRuns + 1) {
		blocks = append(blocks, Run{1000 * i, 1000*i + 99, 100})
	}
	if got := Coalesce(blocks, 100); got != nil || len(Coalesce(blocks[1:], 100)) != MaxRuns {
		t.Errorf("%d runs past the bound", len(got))
	}
}

func TestAssignGivesASharedKeyToTheEarlierRun(t *testing.T) {
	m, staying := Assign([]Runs{{{0, 9, 40}, {30, 39, 40}, {50, 59, 40}}, {{9, 18, 40}, {32, 33, 7}}})
	if want := (&Map{Bounds{10, 30}, []int32{0, 1, 0}}); !m.Equal(want) || staying != 156 {
		t.Errorf("got %v with %v rows in place", m, staying)
	}
}

func TestEachKeyIsInTheSetOfItsOwner(t *testing.T) {
	key := rapid.OneOf(rapid.Int64Range(-9, 9), rapid.SampledFrom([]int64{math.MinInt64, math.MaxInt64}))
	run := rapid.Custom(func(t *rapid.T) Run {
		a, b := key.Draw(t, "a"), key.Draw(t, "b")
		return Run{min(a, b), max(a, b), 1}
	})
	rapid.Check(t, func(t *rapid.T) {
		partitions := make([]Runs, 3)
		for i := range partitions {
			partitions[i] = rapid.SliceOfN(run, 1, 4).Draw(t, "runs")
		}
		m, _ := Assign(partitions)
		if !m.Valid(3) {
			t.Fatalf("%v is invalid", m)
		}
		k := key.Draw(t, "key")
		for p := range int32(3) {
			s, owns := m.Of(p), m.Owners[m.Bounds.Find(k)] == p
			if at := s.Bounds.Find(k); !s.Bounds.Holds(at, k) || s.HasRange(at) != owns || s.Complement().HasRange(at) == owns {
				t.Fatalf("key %d in partition %d of %v", k, p, m)
			}
		}
	})
}

func FuzzRunsText(f *testing.F) {
	want := Runs{{math.MinInt64, -1, 5}, {7, math.MaxInt64, 1 << 40}}
	text, _ := want.MarshalText()
	var got Runs
	if err := got.UnmarshalText(text); err != nil || !slices.Equal(got, want) {
		f.Fatalf("got %v, %v", got, err)
	}
	f.Add(text)
	f.Add(text[:8])
	f.Fuzz(func(t *testing.T, text []byte) {
		var runs Runs
		if runs.UnmarshalText(text) != nil || len(runs) == 0 {
			return
		}
		if m, _ := Assign([]Runs{runs[:len(runs)/2], runs[len(runs)/2:]}); !m.Valid(2) {
			t.Fatalf("%v gives %v", runs, m)
		}
	})
}
