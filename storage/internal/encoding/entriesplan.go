package encoding

import (
	"math"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
)

// This file decides how the entries of a chunk's dictionary are stored.
//
// Each read of a chunk that is not cached decodes its whole dictionary, and zstd would be most of that read. From format 7
// on, many entries may therefore be a nested chunk with a directory, whose blocks have encPrefixes. Unlike encSymbols,
// that has the lengths of the strings, so it also serves entries that share no prefixes.

const (
	// entriesSampleBytes is about the text on which that encoding and zstd are tried.
	entriesSampleBytes = 128 << 10
	// entriesGrowth is the percentage by which a chunk may exceed its estimated size with zstd.
	entriesGrowth = 8
)

// appendEntries is appendNested for the entries of a shared dictionary. It leaves the codes valid.
func (e *Encoder) appendEntries(dst []byte, entries *columnar.Vector, codes []int32) ([]byte, error) {
	p, most := e.planEntries(entries, codes)
	e.choseZstd = false // The trials were about the entries, and the chunk has codes.
	if p != nil {
		out, err := p.appendBlocks(dst, e.saved)
		if isLikeSample := len(out)-len(dst) <= most; isLikeSample || err != nil {
			return out, err
		}
	}
	return e.appendNested(dst, entries)
}

// planEntries returns the plan of a nested chunk and the most bytes that it may take, or nil if it would not pay.
func (e *Encoder) planEntries(entries *columnar.Vector, codes []int32) (_ *chunkPlan, most int) {
	if e.Format != Prefixed || e.Effort == Plain || !isText(entries.Type) || coltype.IsNumeric(entries.Type) {
		return nil, 0
	}
	size := valueBytes(entries, 0, entries.Len)
	isLarge := size >= threshold.SymbolEntriesBytes.Int()
	if !isLarge || size/entries.Len > maxSymbolsRowBytes || e.chooseHex(entries) != nil {
		return nil, 0
	}
	from, to := middleRows(entries, min(entriesSampleBytes*entries.Len/size, mostBlockRows(entries)))
	sample := valueBytes(entries, from, to)
	if sample == 0 || sample > maxSymbolsBlockBytes {
		return nil, 0
	}

	var flags byte
	flags, e.trial = e.appendText(e.trial[:0], entries, from, to)
	if flags&flagCompressed == 0 {
		return nil, 0 // Plain entries are the fastest.
	}
	withZstd := len(e.trial) * size / sample
	most = withZstd + (withZstd+packedBits(codes)/8)*entriesGrowth/100
	if threshold.Shrunk() {
		most = math.MaxInt // The symbols and the directory outweigh a few entries.
	}

	sharesPrefixes := saves(e.suffixBytes(entries, from, to), sample, leastRepetition)
	e.prefixes.keepsWhole = !sharesPrefixes
	if !e.prefixes.train(entries) {
		return nil, 0
	}
	e.trial = e.appendPrefixes(e.trial[:0], entries, from, to)
	if len(e.trial)*size/sample > most {
		return nil, 0
	}
	p := &chunkPlan{e: e, stored: entries}
	p.usePrefixes(entries, prefixesBlockRows(entries))
	return p, most
}
