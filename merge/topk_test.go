package merge

import (
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

type (
	rows  = []Candidate
	pages = []Page[Candidate]
)

func bound(score, tablet uint64) *Candidate { return &Candidate{Score: score, Tablet: tablet} }

func TestCompareBreaksTiesByTabletAndRow(t *testing.T) {
	got := rows{{5, 2, 0}, {5, 1, 2}, {7, 3, 0}, {5, 1, 0}, {3, 1, 0}}
	slices.SortFunc(got, Compare)
	if want := (rows{{7, 3, 0}, {5, 1, 0}, {5, 1, 2}, {5, 2, 0}, {3, 1, 0}}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMergeTopK(t *testing.T) {
	one, two := rows{{100, 1, 0}, {90, 1, 1}}, rows{{96, 2, 0}}
	best := rows{one[0], two[0]}
	for _, c := range []struct {
		name    string
		pages   pages
		k       int
		winners rows
		refills []Refill
	}{
		{"all rows sent", pages{{one, nil}, {two, nil}}, 2, best, nil},
		{"bound after the last winner", pages{{one, bound(95, 1)}, {two, nil}}, 2, best, nil},
		{"bound before the last winner", pages{{one, bound(97, 1)}, {two, nil}}, 2, best, []Refill{{0, 1}}},
		{"tie with a lower tablet", pages{{one[:1], bound(96, 1)}, {rows{{96, 2, 9}}, nil}}, 2, rows{one[0], {96, 2, 9}}, []Refill{{0, 1}}},
		{"tie with the same tablet", pages{{one, nil}, {two, bound(96, 2)}}, 2, best, []Refill{{1, 1}}},
		{"tie with a higher tablet", pages{{one, nil}, {two, bound(90, 2)}}, 3, rows{one[0], two[0], one[1]}, nil},
		{"fewer than k rows", pages{{rows{{5, 1, 0}}, bound(1, 1)}, {}}, 3, rows{{5, 1, 0}}, []Refill{{0, 2}}},
		{"k is zero", pages{{rows{{5, 1, 0}}, bound(1, 1)}, {}}, 0, nil, nil},
		{"k is negative", pages{{one, bound(1, 1)}}, -1, nil, nil},
		{"k is huge", pages{{one, nil}}, math.MaxInt, one, nil},
		{"no shards", nil, 3, nil, nil},
	} {
		winners, refills := MergeTopK(c.pages, c.k, Compare)
		if !slices.Equal(winners, c.winners) || !slices.Equal(refills, c.refills) {
			t.Errorf("%s: got %v and %v, want %v and %v", c.name, winners, refills, c.winners, c.refills)
		}
	}
}

func TestExactTopKRefillsOnlyShardsThatCanWin(t *testing.T) {
	one := rows{{100, 1, 0}, {99, 1, 1}, {98, 1, 2}, {97, 1, 3}}
	first := pages{{one[:2], bound(98, 1)}, {rows{{96, 2, 0}, {95, 2, 1}}, nil}}
	var asked []Refill
	got, err := ExactTopK(first, 3, Compare, func(refills []Refill) (pages, error) {
		asked = append(asked, refills...)
		return pages{{one[2:], nil}}, nil
	})
	if err != nil || !slices.Equal(got, one[:3]) || !slices.Equal(asked, []Refill{{0, 1}}) {
		t.Errorf("got %v, %v after the refills %v", got, err, asked)
	}
	if !slices.Equal(first[0].Rows, one[:2]) || first[0].Bound == nil {
		t.Errorf("the first page was changed to %v", first[0])
	}
}

func TestExactTopKChecksRefills(t *testing.T) {
	run := func(next pages, fetchErr error) error {
		first := pages{{nil, bound(10, 1)}, {rows{{5, 2, 0}}, nil}}
		_, err := ExactTopK(first, 1, Compare, func([]Refill) (pages, error) { return next, fetchErr })
		return err
	}
	for b, want := range map[*Candidate]error{bound(10, 1): ErrNoProgress, bound(11, 1): ErrNoProgress, bound(4, 1): nil, nil: nil} {
		if err := run(pages{{nil, b}}, nil); !errors.Is(err, want) {
			t.Errorf("empty page with bound %v: got %v, want %v", b, err, want)
		}
	}
	if err := run(nil, io.ErrClosedPipe); err != io.ErrClosedPipe {
		t.Errorf("failed fetch: got %v", err)
	}
	if run(nil, nil) == nil {
		t.Error("a missing page was accepted")
	}
}

func TestExactTopKMatchesSortOfAllRows(t *testing.T) {
	refilled := 0
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 2))
		k, size, slack := r.IntN(30), 1+r.IntN(4), r.Uint64N(2)
		unsent := make([]rows, 1+r.IntN(8))
		for i := range unsent {
			for id := range r.Uint64N(40) {
				unsent[i] = append(unsent[i], Candidate{r.Uint64N(12), uint64(i), id})
			}
			slices.SortFunc(unsent[i], Compare)
		}
		want := slices.Concat(unsent...)
		slices.SortFunc(want, Compare)
		want = want[:min(k, len(want))]

		nextPage := func(i int) (p Page[Candidate]) {
			n := min(size, len(unsent[i]))
			if p.Rows, unsent[i] = unsent[i][:n], unsent[i][n:]; len(unsent[i]) > 0 {
				p.Bound = bound(unsent[i][0].Score+slack, uint64(i))
			}
			return p
		}
		var first pages
		for i := range unsent {
			first = append(first, nextPage(i))
		}
		got, err := ExactTopK(first, k, Compare, func(refills []Refill) (next pages, _ error) {
			for _, f := range refills {
				if rest := unsent[f.Shard]; f.Limit < 1 || f.Limit < len(rest) && slices.Contains(want, rest[f.Limit]) {
					t.Fatalf("seed %d: the limit of %+v is too low", seed, f)
				}
				next = append(next, nextPage(f.Shard))
				refilled++
			}
			return next, nil
		})
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("seed %d: got %v, %v, want %v", seed, got, err, want)
		}
	}
	if refilled == 0 {
		t.Error("no case needed a refill")
	}
}
