package sorting

import (
	"math/bits"

	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
)

const (
	digitBits = 12 // the most that one pass sorts by
	maxDigits = 4  // of one series of passes
	// sharedPrefixes is the share of words that may still tie with another after the radix passes.
	sharedPrefixes = 0.25
)

// wordSorter sorts distinct words, each of which is a key above a position.
type wordSorter struct {
	cancelChecker
	low    int // the lowest bit of the keys
	counts [maxDigits][]uint32
}

// sort orders words that come in the order of their positions.
//
// Words that fit the cache are sorted from the least significant digit on, but only by as many
// leading digits as tell most of them apart. The few that remain out of order are sorted afterwards.
func (s *wordSorter) sort(words, scratch []uint64) {
	n := len(words)
	if n < threshold.RadixRows.Int() {
		insertionSort(words)
		return
	}
	top := s.differingBits(words)
	if top == 0 || s.stopped {
		return
	}
	if n > threshold.CachedSortRows.Int() {
		s.divide(words, scratch[:n], top)
		return
	}
	width := max(1, min(digitBits, bits.Len(uint(n))-1))
	if passes := (top - s.low + width - 1) / width; passes <= maxDigits {
		width = (top - s.low + passes - 1) / passes
	}
	var shifts [maxDigits]int
	digits := 0
	for shared := float64(n); top > s.low && shared > sharedPrefixes && digits < maxDigits; digits++ {
		size := min(width, top-s.low)
		top -= size
		shifts[digits], s.counts[digits] = top, vec.Resize(s.counts[digits], 1<<size)
		shared *= countDigits(s.counts[digits], words, top)
	}
	from, to := words, scratch[:n]
	for d := digits - 1; d >= 0; d-- {
		scatter(to, from, s.counts[d], shifts[d])
		from, to = to, from
	}
	if digits%2 == 1 {
		copy(words, from)
	}
	if top > s.low {
		s.sortRuns(words, scratch, top)
	}
}

func insertionSort(words []uint64) {
	for i := 1; i < len(words); i++ {
		word, at := words[i], i
		for ; at > 0 && words[at-1] > word; at-- {
			words[at] = words[at-1]
		}
		words[at] = word
	}
}

// differingBits returns the number of low bits above which all words agree, or 0 if they are in order.
func (s *wordSorter) differingBits(words []uint64) int {
	first, last := words[0], words[0]
	var differ, falls uint64
	for lo := 0; lo < len(words) && s.proceed(min(len(words), radixStep)); lo += radixStep {
		for _, word := range words[lo:min(lo+radixStep, len(words))] {
			_, fall := bits.Sub64(word, last, 0)
			differ, falls, last = differ|(word^first), falls|fall, word
		}
	}
	return bits.Len64(differ) * int(falls)
}

// countDigits sets starts to the first place of each digit. It returns the probability that two
// words have the same digit.
func countDigits(starts []uint32, words []uint64, shift int) float64 {
	clear(starts)
	addDigits(starts, words, shift)
	return float64(startsOf(starts)) / (float64(len(words)) * float64(len(words)-1))
}

//go:noinline
func addDigits(counts []uint32, words []uint64, shift int) {
	mask := uint64(len(counts) - 1)
	for _, word := range words {
		counts[word>>(shift&63)&mask]++
	}
}

// startsOf replaces counts by their prefix sums. It returns the number of ordered pairs within the counts.
func startsOf(counts []uint32) (pairs uint64) {
	sum := uint32(0)
	for i, n := range counts {
		counts[i], sum, pairs = sum, sum+n, pairs+uint64(n)*uint64(n-1)
	}
	return pairs
}

// scatter moves each word to the next place of its digit.
//
//go:noinline
func scatter(to, from []uint64, next []uint32, shift int) {
	mask := uint64(len(next) - 1)
	for _, word := range from {
		at := &next[word>>(shift&63)&mask]
		to[*at] = word
		*at++
	}
}

// sortRuns completes the order of words that are sorted by the bits from shift on.
func (s *wordSorter) sortRuns(words, scratch []uint64, shift int) {
	for i := 1; i < len(words); i++ {
		if words[i] > words[i-1] {
			continue
		}
		prefix, lo := words[i]>>(shift&63), i-1
		for lo > 0 && words[lo-1]>>(shift&63) == prefix {
			lo--
		}
		for i+1 < len(words) && words[i+1]>>(shift&63) == prefix {
			i++
		}
		s.sort(words[lo:i+1], scratch)
	}
}

// divide sorts words by the digit below bit top, and then those of each digit.
func (s *wordSorter) divide(words, scratch []uint64, top int) {
	size := min(8, top-s.low)
	next := make([]uint32, 1<<size)
	for lo := 0; lo < len(words) && s.proceed(radixStep); lo += radixStep {
		addDigits(next, words[lo:min(lo+radixStep, len(words))], top-size)
	}
	startsOf(next)
	for lo := 0; lo < len(words) && s.proceed(radixStep); lo += radixStep {
		scatter(scratch, words[lo:min(lo+radixStep, len(words))], next, top-size)
	}
	lo := uint32(0)
	for _, hi := range next {
		if !s.proceed(1) {
			return
		}
		copy(words[lo:hi], scratch[lo:hi])
		s.sort(words[lo:hi], scratch[lo:hi])
		lo = hi
	}
}
