package agg

import (
	"math"
	"math/bits"

	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
)

const (
	// maxBucketBits is the radix width of one counting pass.
	maxBucketBits = 11
	// maxLoads is how many buckets of a list are copied individually before the whole list is copied.
	maxLoads = 6
	// A bucket with more than one in frequentShare words is likely to have only one value.
	frequentShare = 16
	// insertedWords is the longest range that is sorted by insertion.
	insertedWords = 16
)

// buckets divides a range of words into equal parts.
type buckets struct {
	least int64
	shift uint
	ends  []int32 // by bucket: its count, and later the rank after its last word
}

// reset makes empty buckets for n words.
func (b *buckets) reset(least int64, span uint64, n int) {
	b.least, b.shift = least, uint(max(bits.Len64(span)-min(maxBucketBits, max(bits.Len(uint(n))-2, 2)), 0))
	b.ends = kernel.Sized(b.ends, int(span>>b.shift)+1)
	clear(b.ends)
}

func (b *buckets) count(words []int64) {
	counts, least, shift := b.ends, b.least, b.shift&63
	for _, word := range words {
		counts[uint64(word-least)>>shift]++
	}
}

// find returns the bucket of a rank, and the ranks that it has.
func (b *buckets) find(rank int) (bucket, lo, hi int) {
	for above := len(b.ends) - 1; bucket < above; {
		if middle := (bucket + above) / 2; int(b.ends[middle]) <= rank {
			bucket = middle + 1
		} else {
			above = middle
		}
	}
	if bucket > 0 {
		lo = int(b.ends[bucket-1])
	}
	return bucket, lo, int(b.ends[bucket])
}

// ranker finds the words at given ranks of a list by radix selection. For a long list, it copies only the buckets that
// contain those ranks.
type ranker struct {
	lists *valueLists
	group int
	top   buckets // of the whole list, once loads is above 0
	loads int

	positions []int32 // in a chunk

	same struct { // ranks that have one word
		lo, hi int
		word   int64
	}

	first        int     // the rank of the least of words
	words, spare []int64 // words is ordered by the buckets of levels
	levels       []rankLevel
	depth        int // of the levels in use
}

// rankLevel is a range of ranker.words that is ordered by buckets.
type rankLevel struct {
	buckets
	lo, hi int
	equal  bool // all words in the range are equal
}

// start turns to the list of a group.
func (r *ranker) start(group int) { r.group, r.loads, r.same.hi, r.words = group, 0, 0, r.words[:0] }

func (r *ranker) free() {
	r.words, r.spare = mem.Free(r.lists.acct, r.words), mem.Free(r.lists.acct, r.spare)
}

// nth returns the word of a rank, from 0.
func (r *ranker) nth(rank int) (int64, error) {
	for rank < r.first || rank >= r.first+len(r.words) {
		if rank >= r.same.lo && rank < r.same.hi {
			return r.same.word, nil
		}
		if err := r.load(rank); err != nil {
			return 0, err
		}
	}
	rank -= r.first
	lo, hi := 0, len(r.words)
	for depth := 0; hi-lo > insertedWords; depth++ {
		if depth == len(r.levels) {
			r.levels = append(r.levels, rankLevel{})
		}
		level := &r.levels[depth]
		if depth >= r.depth || level.lo != lo || level.hi != hi {
			if err := r.distribute(level, lo, hi); err != nil {
				return 0, err
			}
			r.depth = depth + 1
		}
		if level.equal {
			return r.words[rank], nil
		}
		_, from, to := level.find(rank - lo)
		lo, hi = lo+from, lo+to
	}
	words := r.words[lo:hi]
	for i := 1; i < len(words); i++ {
		word, at := words[i], i
		for ; at > 0 && words[at-1] > word; at-- {
			words[at] = words[at-1]
		}
		words[at] = word
	}
	return r.words[rank], nil
}

// load fills words, or same, with a part of the list that has a rank.
func (r *ranker) load(rank int) error {
	n := r.lists.len(r.group)
	r.first, r.depth = 0, 0
	if n <= threshold.CopiedListWords.Int() || r.loads == maxLoads {
		return r.lists.gather(r.group, &r.words)
	}
	r.loads++
	if r.loads == 1 {
		least, span, err := r.lists.bounds(r.group)
		if err != nil {
			return err
		}
		r.top.reset(least, span, n)
		if err := r.lists.each(r.group, r.top.count); err != nil {
			return err
		}
		for i := 1; i < len(r.top.ends); i++ {
			r.top.ends[i] += r.top.ends[i-1]
		}
	}
	bucket, lo, hi := r.top.find(rank)
	low := r.top.least + int64(bucket)<<r.top.shift
	high := low + int64(1)<<r.top.shift - 1
	if high < low {
		high = math.MaxInt64
	}
	r.first, r.words, r.positions = lo, r.words[:0], kernel.Sized(r.positions, threshold.ListChunkWords.Int())
	if hi-lo > n/frequentShare {
		if word, only, err := r.onlyWord(low, high); only || err != nil {
			r.same.lo, r.same.hi, r.same.word = lo, hi, word
			return err
		}
	}
	if err := resize(r.lists.acct, &r.words, hi-lo); err != nil {
		return err
	}
	out := r.words[:0]
	return r.lists.each(r.group, func(words []int64) {
		for _, at := range r.positions[:simd.SelectRange(r.positions, words, nil, low, high)] {
			out = append(out, words[at])
		}
	})
}

// onlyWord returns a word of the list in [low, high], and reports whether there is no other.
func (r *ranker) onlyWord(low, high int64) (word int64, only bool, err error) {
	found, only := false, true
	err = r.lists.each(r.group, func(words []int64) {
		if !only {
			return
		}
		n := simd.SelectRange(r.positions, words, nil, low, high)
		if n > 0 && !found {
			word, found = words[r.positions[0]], true
		}
		only = n == 0 || simd.SelectRange(r.positions, words, nil, word, word) == n
	})
	return word, only, err
}

// distribute orders the words [lo, hi) by buckets.
func (r *ranker) distribute(level *rankLevel, lo, hi int) error {
	words := r.words[lo:hi]
	least, most := simd.MinMax(words)
	level.lo, level.hi, level.equal = lo, hi, least == most
	if level.equal {
		return nil
	}
	if err := resize(r.lists.acct, &r.spare, len(words)); err != nil {
		return err
	}
	copy(r.spare, words)
	level.reset(least, uint64(most)-uint64(least), len(words))
	level.count(words)
	startOffsets(level.ends)
	return mem.InChunks(r.lists.acct, r.spare, func(_ int, piece []int64) {
		next, least, shift, words := level.ends, least, level.shift&63, words
		for _, word := range piece {
			at := &next[uint64(word-least)>>shift]
			words[*at] = word
			*at++
		}
	})
}
