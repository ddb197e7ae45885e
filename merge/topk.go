package merge

import (
	"errors"
	"fmt"
	"slices"
)

// Page holds rows that one shard has sent.
type Page[T any] struct {
	// Rows must be sorted best first.
	Rows []T
	// Bound is the best row that the shard could still send. It need not be a real row,
	// but no unsent row may rank before it. Bound is nil if the shard has sent all rows.
	Bound *T
}

// Refill is a request for the next page of a shard.
type Refill struct {
	// Shard is the index of the shard in the pages given to MergeTopK or ExactTopK.
	Shard int
	// Limit is the most unsent rows of the shard that could enter the top k. It is at
	// least 1. A page of any other size is valid too.
	Limit int
}

// ErrNoProgress reports a refill that returned no rows and no tighter bound.
var ErrNoProgress = errors.New("top-k refill made no progress")

// MergeTopK merges one page per shard and returns the best k rows, best first. compare
// returns a negative number if a ranks before b. Equal rows come in shard order. The
// pages are not modified. Both results are empty if k is 0 or less.
//
// refills lists, in shard order, the shards whose unsent rows could enter the top k. A
// shard with a bound is listed unless k winners rank strictly before the bound. A tie
// therefore causes a refill, which may bring no winner.
//
// If refills is empty, winners is the exact top k of all rows of all shards: every
// unsent row ranks no better than its shard's bound, and so after k winners.
func MergeTopK[T any](pages []Page[T], k int, compare func(a, b T) int) (winners []T, refills []Refill) {
	if k <= 0 {
		return nil, nil
	}
	winners = mergeRows(pages, k, compare)
	for shard, p := range pages {
		if p.Bound == nil {
			continue
		}
		if ahead, _ := slices.BinarySearchFunc(winners, *p.Bound, compare); ahead < k {
			refills = append(refills, Refill{Shard: shard, Limit: k - ahead})
		}
	}
	return winners, refills
}

// mergeRows returns the first k rows of the k-way merge of the pages.
func mergeRows[T any](pages []Page[T], k int, compare func(a, b T) int) []T {
	rest, total := make([][]T, len(pages)), 0
	for i, p := range pages {
		rest[i] = p.Rows
		total += len(p.Rows)
	}
	m := NewMerger(len(rest),
		func(i int) (uint64, bool) { return 0, len(rest[i]) > 0 },
		func(i, j int) int { return compare(rest[i][0], rest[j][0]) })
	rows := make([]T, min(k, total))
	for at := range rows {
		i, _ := m.Min()
		rows[at] = rest[i][0]
		rest[i] = rest[i][1:]
		if len(rest[i]) > 0 {
			m.Advance(0)
		} else {
			m.Remove()
		}
	}
	return rows
}

// ExactTopK returns the best k rows of all shards, best first. It starts with the first
// page of each shard and repeats MergeTopK until no shard needs a refill. It does not
// modify the pages. If compare is a total order, the result does not depend on the page
// sizes.
//
// fetch gets all refills of one round, so it can request them concurrently. It returns
// one page for each, in the same order, with the shard's next rows and its new bound.
// An error from fetch is returned unchanged. A page without rows must tighten the bound
// or end the shard; otherwise the error wraps ErrNoProgress.
func ExactTopK[T any](first []Page[T], k int, compare func(a, b T) int, fetch func([]Refill) ([]Page[T], error)) ([]T, error) {
	// A row that has lost cannot win later. Each round therefore merges only the new
	// pages and the previous winners, which form an extra page without a bound.
	pages := make([]Page[T], len(first)+1)
	copy(pages, first)
	for {
		winners, refills := MergeTopK(pages, k, compare)
		if len(refills) == 0 {
			return winners, nil
		}
		next, err := fetch(refills)
		if err != nil {
			return nil, err
		}
		if len(next) != len(refills) {
			return nil, fmt.Errorf("top-k refill returned %d pages for %d shards", len(next), len(refills))
		}
		for i := range pages {
			pages[i].Rows = nil
		}
		pages[len(first)].Rows = winners
		for i, p := range next {
			shard := refills[i].Shard
			if len(p.Rows) == 0 && p.Bound != nil && compare(*p.Bound, *pages[shard].Bound) <= 0 {
				return nil, fmt.Errorf("shard %d: %w", shard, ErrNoProgress)
			}
			pages[shard] = p
		}
	}
}
