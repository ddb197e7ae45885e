package encoding

import (
	"math/bits"

	"skein/columnar"
	"skein/internal/base/threshold"
)

// This file decides whether the strings of a chunk get encPrefixes.

const (
	// prefixesBlockBytes is the most text in a block of rows of average size. A larger block has more repetition, and
	// this size still fits the processor's cache.
	prefixesBlockBytes = 512 << 10
	// leastRepetition is the percentage of the text that entries and prefixes must take out.
	leastRepetition = 25
	// zstdLead is the percentage by which zstd may be smaller, and still lose to this faster encoding.
	zstdLead = 8
	// prefixesSaving is the percentage by which this encoding must beat plain symbols. It then decodes as fast.
	prefixesSaving = 25
)

// planPrefixes replaces the plan of text by one with encPrefixes, if a trial on the rows in the middle favors that.
// rival is the encoding that the plan has.
func (p *chunkPlan) planPrefixes(v *columnar.Vector, rival encoding) {
	e, size := p.e, valueBytes(v, 0, v.Len)
	suitsSymbols := !p.nested && size >= threshold.SymbolTableBytes.Int() && size/v.Len <= maxSymbolsRowBytes
	if rival == encHex || !suitsSymbols {
		return
	}
	rows := prefixesBlockRows(v)
	from, to := middleRows(v, rows)
	text := valueBytes(v, from, to)
	if text > maxPrefixesBytes {
		return
	}
	if !saves(e.suffixBytes(v, from, to), text, leastRepetition) || !e.prefixes.train(v) {
		return
	}

	rivalSize := p.trialSize(from, to)
	e.trial = e.appendPrefixes(e.trial[:0], v, from, to)
	if rival == encSymbols && saves(len(e.trial), rivalSize, prefixesSaving) || rival == encText && !saves(rivalSize, len(e.trial), zstdLead) {
		p.usePrefixes(v, rows)
	}
}

// prefixesBlockRows returns the rows of a block. The strings must have some text, and at most maxSymbolsRowBytes on average.
func prefixesBlockRows(v *columnar.Vector) int {
	return 1 << (bits.Len(uint(min(prefixesBlockBytes*v.Len/valueBytes(v, 0, v.Len), mostBlockRows(v)))) - 1)
}

// suffixBytes returns the text of some rows that entries and prefixes leave.
func (e *Encoder) suffixBytes(v *columnar.Vector, from, to int) int {
	if e.prefixes == nil {
		e.prefixes = new(prefixEncoder)
	}
	e.prefixes.keepsWhole = false
	e.prefixes.split(v.Slice(from, to))
	return len(e.prefixes.suffixes)
}

// middleRows returns up to so many rows in the middle of a vector.
func middleRows(v *columnar.Vector, rows int) (from, to int) {
	return max(v.Len-rows, 0) / 2, min((v.Len+rows)/2, v.Len)
}

// trialSize estimates the bytes of some rows under the current plan of text, from two of its blocks.
func (p *chunkPlan) trialSize(from, to int) int {
	e, stored, tried := p.e, 0, 0
	weight := func(from, to int) int { return valueBytes(p.stored, from, to) + to - from }
	for at := from; at < to; at += max(p.blockRows, (to-from+1)/2) {
		end := min(at+p.blockRows, to)
		_, _, e.trial, _ = p.body(e.trial[:0], at, end) // No body of text fails.
		stored, tried = stored+len(e.trial), tried+weight(at, end)
	}
	return stored * weight(from, to) / tried
}

func (p *chunkPlan) usePrefixes(v *columnar.Vector, blockRows int) {
	e := p.e
	e.choseZstd = false
	p.blockRows, p.shared = blockRows, e.prefixes.symbols.Append([]byte{sharedSymbols})
	p.body = func(dst []byte, from, to int) (encoding, byte, []byte, error) {
		size := valueBytes(v, from, to)
		dst = withRoom(dst, size)
		if size <= maxPrefixesBytes {
			if out := e.appendPrefixes(dst, v, from, to); saves(len(out)-len(dst), size, 12) {
				return encPrefixes, 0, out, nil
			}
		}
		flags, out := e.appendText(dst, v, from, to) // The block is unlike the sample.
		return encText, flags, out, nil
	}
}

// train makes the symbols from the suffixes of short runs of rows. Those come from all parts of the vector, whose words may
// differ. It reports false if the runs have no text.
func (s *prefixEncoder) train(v *columnar.Vector) bool {
	const runs, runBytes = 16, 16 << 10
	rows := min(max(runBytes*v.Len/valueBytes(v, 0, v.Len), 1), max(v.Len/runs, 1), 1<<maxBlockShift)
	text, offsets := make([]byte, 0, runs*runBytes), []int32{0}
	for run := range runs {
		from := (v.Len - rows) * (2*run + 1) / (2 * runs)
		if valueBytes(v, from, from+rows) > prefixesBlockBytes {
			continue // A few very long strings would fill the sample.
		}
		s.split(v.Slice(from, from+rows))
		for _, end := range s.offsets[1:] {
			offsets = append(offsets, int32(len(text))+end)
		}
		text = append(text, s.suffixes...)
	}
	if len(text) > 0 {
		s.symbols.Train(text, offsets)
	}
	return len(text) > 0
}
