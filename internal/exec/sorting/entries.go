package sorting

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"math/bits"
	"slices"

	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
)

// sortEntry is one row to be sorted: 8 bytes of its key and its number, which
// is also its place in the order of arrival.
type sortEntry struct {
	word uint64
	row  int32
	next uint32 // the 4 bytes that follow the first word
}

const (
	radixBits = 11      // the most that one pass sorts by
	radixStep = 1 << 15 // entries between two cancel checks
)

// sortEntries orders entries, which are in row order, by key and row. keys is
// indexed by row, or nil when the words hold the whole key. Millions of entries
// take seconds, so it stops in between when ctx ends, and leaves any order.
func sortEntries(ctx context.Context, entries, scratch []sortEntry, keys *Keys) error {
	s := entrySorter{keys: keys, cancelChecker: paceOf(ctx)}
	if keys == nil {
		s.words(entries, scratch)
		return execerr.Canceled(ctx)
	}
	// Reading more of the keys now, in row order, saves most cache misses of the ties.
	for part := range s.steps(entries) {
		for i := range part {
			part[i].next = uint32(keys.word(int(part[i].row), 1) >> 32)
		}
	}
	s.words(entries, scratch)
	for lo, hi := 0, 0; lo < len(entries) && s.proceed(1); lo = hi {
		if hi = runEnd(entries, lo); hi-lo > 1 {
			run := entries[lo:hi]
			for i := range run {
				run[i].word = uint64(run[i].next)
			}
			s.words(run, scratch)
			s.ties(run, scratch, 1)
		}
	}
	return execerr.Canceled(ctx)
}

// runEnd returns the end of the run of equal words that begins at lo.
func runEnd(entries []sortEntry, lo int) int {
	hi := lo + 1
	for hi < len(entries) && entries[hi].word == entries[lo].word {
		hi++
	}
	return hi
}

// entrySorter is one run of sortEntries.
type entrySorter struct {
	keys   *Keys
	counts []int32 // a stack of the buckets of unfinished passes
	cancelChecker
}

// cancelChecker spreads cancellation checks over the work of a sort.
type cancelChecker struct {
	check   func() error // is the cancel check and yield point, or nil
	work    int          // entries that were handled since the last check
	stopped bool
}

func paceOf(ctx context.Context) cancelChecker {
	return cancelChecker{check: func() error { return execerr.Canceled(ctx) }}
}

// proceed counts work on n entries, and reports whether the sort goes on.
func (s *cancelChecker) proceed(n int) bool {
	s.work += n
	if s.work >= radixStep && s.check != nil {
		s.work, s.stopped = 0, s.check() != nil
	}
	return !s.stopped
}

// steps divides a pass over entries, and ends it early if the sort stops.
func (s *entrySorter) steps(entries []sortEntry) iter.Seq[[]sortEntry] {
	return func(yield func([]sortEntry) bool) {
		for part := range slices.Chunk(entries, radixStep) {
			if !s.proceed(len(part)) || !yield(part) {
				return
			}
		}
	}
}

// ties orders the runs of equal words by the rest of their keys, of which
// the first depth words are known to be equal within a run.
func (s *entrySorter) ties(entries, scratch []sortEntry, depth int) {
	deep := depth >= threshold.RadixWords.Int()
	for lo := 0; lo < len(entries) && s.proceed(1); {
		run := entries[lo:runEnd(entries, lo)]
		lo += len(run)
		if len(run) == 1 || len(s.keys.Key(int(run[0].row))) <= depth*8 {
			continue
		}
		if deep {
			slices.SortFunc(run, func(a, b sortEntry) int {
				if !s.proceed(1) {
					return 0 // canceled: treating all keys as equal ends the sort quickly
				}
				c := bytes.Compare(s.keys.Key(int(a.row))[depth*8:], s.keys.Key(int(b.row))[depth*8:])
				return cmp.Or(c, cmp.Compare(a.row, b.row))
			})
			continue
		}
		for i := range run {
			run[i].word = s.keys.word(int(run[i].row), depth)
		}
		s.words(run, scratch[:len(run)])
		s.ties(run, scratch, depth+1)
	}
}

// words orders entries, which are in row order, by word and row. It is a radix sort that
// begins with the most significant digit.
func (s *entrySorter) words(entries, scratch []sortEntry) {
	if len(entries) < threshold.RadixRows.Int() {
		for i := 1; i < len(entries); i++ {
			e, at := entries[i], i
			for ; at > 0 && entries[at-1].word > e.word; at-- {
				entries[at] = entries[at-1]
			}
			entries[at] = e
		}
		return
	}
	base, lo := len(s.counts), int32(0)
	for _, hi := range s.distribute(entries, scratch) {
		if hi-lo > 1 {
			s.words(entries[lo:hi], scratch)
		}
		lo = hi
	}
	s.counts = s.counts[:base]
}

// distribute orders entries by the highest digit in which they differ. It pushes the ends
// of the buckets on s.counts and returns them, or nil if no work remains.
func (s *entrySorter) distribute(entries, scratch []sortEntry) []int32 {
	low, high, last, sorted := entries[0].word, entries[0].word, entries[0].word, true
	for from := 0; from < len(entries) && s.proceed(min(len(entries), radixStep)); from += radixStep {
		for _, e := range entries[from:min(from+radixStep, len(entries))] {
			low, high, last, sorted = min(low, e.word), max(high, e.word), e.word, sorted && last <= e.word
		}
	}
	if sorted || s.stopped {
		return nil
	}
	shift := uint(max(0, bits.Len64(high-low)-min(radixBits, bits.Len(uint(len(entries)))-1))) & 63
	buckets := int((high-low)>>shift) + 1
	s.counts = append(s.counts, make([]int32, buckets)...)
	ends := s.counts[len(s.counts)-buckets:]
	for part := range s.steps(entries) {
		for _, e := range part {
			ends[(e.word-low)>>shift]++
		}
	}
	sum := int32(0)
	for i, n := range ends {
		ends[i], sum = sum, sum+n
	}
	for part := range s.steps(entries) {
		for _, e := range part {
			at := &ends[(e.word-low)>>shift]
			scratch[*at] = e
			*at++
		}
	}
	if s.stopped {
		return nil
	}
	if copy(entries, scratch); shift == 0 {
		return nil
	}
	return ends
}
