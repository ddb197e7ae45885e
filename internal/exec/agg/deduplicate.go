package agg

import (
	"cmp"
	"math/bits"
	"math/rand/v2"
	"slices"

	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
)

const (
	// comparedWords is the longest list that is deduplicated by pairwise comparison.
	comparedWords = 8
	// bitmapSpan is the range per word up to which a list gets a bitmap.
	bitmapSpan = 256
	// maxPieceBits bounds the pieces into which a long list is divided.
	maxPieceBits = 10
)

// deduplicator finds the distinct words of a list.
type deduplicator struct {
	acct             *mem.Account
	words, rest, out []int64
	seen             []uint64
	table            []int32
	unchecked        int // words since the last check for cancellation
}

func (d *deduplicator) free() {
	mem.Free(d.acct, d.words)
	mem.Free(d.acct, d.rest)
	mem.Free(d.acct, d.out)
	mem.Free(d.acct, d.seen)
	mem.Free(d.acct, d.table)
	*d = deduplicator{acct: d.acct}
}

// each passes the distinct words of a group to f, some at a time.
func (d *deduplicator) each(lists *valueLists, group int, f func([]int64) error) error {
	n := lists.len(group)
	d.unchecked += 1 + n
	if d.unchecked*8 > mem.ChunkBytes {
		d.unchecked = 0
		if mem.Interrupted(d.acct) != nil {
			return mem.Interrupted(d.acct)
		}
	}
	if n > comparedWords {
		least, span, err := lists.bounds(group)
		switch {
		case err != nil:
			return err
		case span/bitmapSpan < uint64(n) && span/64 < uint64(max(n, mem.ChunkBytes/8)):
			return d.byBitmap(lists, group, least, span, f)
		case n > 2*threshold.DistinctPieceWords.Int():
			return d.byPieces(lists, group, f)
		}
	}
	if err := lists.gather(group, &d.words); err != nil {
		return err
	}
	return d.byHash(d.words, f)
}

func (d *deduplicator) byBitmap(lists *valueLists, group int, least int64, span uint64, f func([]int64) error) error {
	failed := cmp.Or(resize(d.acct, &d.seen, int(span/64)+1), resize(d.acct, &d.out, min(lists.len(group), threshold.ListChunkWords.Int())))
	if failed != nil {
		return failed
	}
	clear(d.seen)
	err := lists.each(group, func(words []int64) {
		if failed == nil {
			failed = f(d.out[:markWords(d.out, words, d.seen, least)])
		}
	})
	return cmp.Or(err, failed)
}

// markWords sets the bits of words, and copies those to out whose bits were not set. It returns their number.
func markWords(out, words []int64, seen []uint64, least int64) (n int) {
	for _, word := range words {
		at := uint64(word - least)
		old := seen[at/64]
		seen[at/64], out[n] = old|1<<(at%64), word
		n += int(^old >> (at % 64) & 1)
	}
	return n
}

// byPieces divides a long list by hash, so that each piece fits the cache.
func (d *deduplicator) byPieces(lists *valueLists, group int, f func([]int64) error) error {
	n := lists.len(group)
	pieceBits := min(bits.Len(uint(n/threshold.DistinctPieceWords.Int())), maxPieceBits)
	factor, shift, next := rand.Uint64()|1, (64-pieceBits)&63, make([]int32, 1<<pieceBits)
	err := cmp.Or(resize(d.acct, &d.words, n), lists.each(group, func(words []int64) {
		next, factor, shift := next, factor, shift&63
		for _, word := range words {
			next[uint64(word)*factor>>shift]++
		}
	}))
	if err != nil {
		return err
	}
	startOffsets(next)
	err = lists.each(group, func(words []int64) {
		next, factor, shift, out := next, factor, shift&63, d.words
		for _, word := range words {
			at := &next[uint64(word)*factor>>shift]
			out[*at] = word
			*at++
		}
	})
	for piece, start := 0, int32(0); err == nil && piece < len(next); piece++ {
		err, start = cmp.Or(d.byHash(d.words[start:next[piece]], f), mem.Interrupted(d.acct)), next[piece]
	}
	return err
}

// startOffsets replaces each count by the sum of those before it.
func startOffsets(counts []int32) {
	var sum int32
	for i, count := range counts {
		counts[i], sum = sum, sum+count
	}
}

// byHash deduplicates words in rounds, and overwrites them. Each round keeps one word per slot of a hash table. Words
// that differ from their slot's word go to the next round.
func (d *deduplicator) byHash(words []int64, f func([]int64) error) error {
	if len(words) > comparedWords {
		slots := 2 << bits.Len(uint(len(words)))
		if err := cmp.Or(resize(d.acct, &d.table, slots), resize(d.acct, &d.rest, len(words)), resize(d.acct, &d.out, len(words))); err != nil {
			return err
		}
	}
	for rest := d.rest; len(words) > comparedWords; {
		won, left := dedupRound(d.out, rest, words, d.table[:2<<bits.Len(uint(len(words)))])
		if err := f(d.out[:won]); err != nil {
			return err
		}
		words, rest = rest[:left], words
	}
	n := 0
	for _, word := range words {
		if !slices.Contains(words[:n], word) {
			words[n] = word
			n++
		}
	}
	return f(words[:n])
}

// dedupRound is one round of byHash. The table need not be cleared, and no branch depends on a word.
func dedupRound(winners, rest, words []int64, table []int32) (won, left int) {
	factor, shift := rand.Uint64()|1, (64-bits.TrailingZeros(uint(len(table))))&63
	for i, word := range words {
		table[uint64(word)*factor>>shift] = int32(i)
	}
	winners, rest = winners[:len(words)], rest[:len(words)]
	for i, word := range words {
		winner := int(table[uint64(word)*factor>>shift])
		winners[won], rest[left] = word, word
		won, left = won+kernel.BoolToInt(winner == i), left+kernel.BoolToInt(words[winner] != word)
	}
	return won, left
}
