package encoding

import (
	"encoding/binary"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/fsst"
)

// This file chooses and writes the blocks of strings.

// zstdSaving is the percentage by which zstd must beat hexadecimal digits or symbols. Those decode several times faster, and
// one row at a time.
const zstdSaving = 15

const (
	// maxSymbolsRowBytes is the greatest average length for symbols. Longer strings gain little from being read alone.
	maxSymbolsRowBytes = 4 << 10
	// maxSymbolsBlockBytes bounds the buffers of symbols, which take several times the size of a block.
	maxSymbolsBlockBytes = 1 << 20
)

func (p *chunkPlan) planText(v *columnar.Vector) error {
	e := p.e
	p.stored = e.dictionary.build(v)
	if p.stored.Dict != nil {
		entries := *p.stored.Dict
		entries.Valid = nil // The entry of NULL rows may also be that of empty strings.
		return p.planDictionary(&entries, p.stored.Codes)
	}
	p.blockRows = wideBlockRows(v)
	chosen, pattern := p.chooseText(v)
	if chosen == encSymbols {
		p.shared = e.symbols.Append([]byte{sharedSymbols})
	}
	p.body = func(dst []byte, from, to int) (enc encoding, flags byte, out []byte, _ error) {
		size, fits := valueBytes(v, from, to), false
		switch dst, enc = withRoom(dst, size), chosen; {
		case enc == encHex:
			out, fits = pattern.append(e.appendLengths(dst, v, from, to), v, from, to)
		case enc == encSymbols && size <= maxSymbolsBlockBytes:
			out = e.appendSymbols(dst, v, from, to)
			fits = saves(len(out)-len(dst), size, 12)
		}
		if !fits { // The block is unlike the sample.
			enc = encText
			flags, out = e.appendText(dst, v, from, to)
		}
		return enc, flags, out, nil
	}
	if e.Format == Prefixed {
		p.planPrefixes(v, chosen)
	}
	return nil
}

// ChoseZstd reports whether the last chunk is text for which zstd has beaten an encoding that is faster to read.
func (e *Encoder) ChoseZstd() bool { return e.choseZstd }

// chooseText encodes the rows in the middle on trial. For encSymbols it leaves the table in the Encoder.
func (p *chunkPlan) chooseText(v *columnar.Vector) (encoding, *hexPattern) {
	e := p.e
	if pattern := e.chooseHex(v); pattern != nil {
		return encHex, pattern
	}
	from, to := middleRows(v, p.blockRows)
	size := valueBytes(v, 0, v.Len)
	long := size/v.Len > maxSymbolsRowBytes || valueBytes(v, from, to) > maxSymbolsBlockBytes
	if p.nested || long || size < threshold.SymbolTableBytes.Int() {
		return encText, nil
	}
	if e.symbols == nil {
		e.symbols = new(fsst.Encoder)
	}
	e.symbols.Train(v.Data, v.Offsets[:v.Len+1])
	e.trial = e.appendSymbols(e.trial[:0], v, from, to)
	if !saves(len(e.trial), valueBytes(v, from, to), 12) || e.zstdBeatsTrial(v, from, to) {
		return encText, nil
	}
	return encSymbols, nil
}

// chooseHex returns the pattern of encHex, or nil if that loses on the rows in the middle.
func (e *Encoder) chooseHex(v *columnar.Vector) *hexPattern {
	pattern := hexPatternOf(v)
	if pattern == nil {
		return nil
	}
	from, to := middleRows(v, hexSample)
	fits := false
	e.trial, fits = pattern.append(e.appendLengths(e.trial[:0], v, from, to), v, from, to)
	if !fits || e.zstdBeatsTrial(v, from, to) {
		return nil
	}
	return pattern
}

// zstdBeatsTrial reports whether zstd is to replace the encoding of some rows in e.trial, which it overwrites.
func (e *Encoder) zstdBeatsTrial(v *columnar.Vector, from, to int) bool {
	if e.AvoidZstd {
		return false
	}
	size := len(e.trial)
	_, e.trial = e.appendText(e.trial[:0], v, from, to)
	e.choseZstd = saves(len(e.trial), size, zstdSaving)
	return e.choseZstd
}

func (e *Encoder) appendLengths(dst []byte, v *columnar.Vector, from, to int) []byte {
	defer e.stack.release(e.stack.used)
	lengths := e.stack.take(to - from)
	for i := range lengths {
		lengths[i] = int64(v.Offsets[from+i+1] - v.Offsets[from+i])
	}
	return e.appendRowLengths(dst, lengths)
}

// appendRowLengths spares lengths the search for a cascade, unless they begin with runs.
func (e *Encoder) appendRowLengths(dst []byte, lengths []int64) []byte {
	defer e.stack.release(e.stack.used)
	if first := lengths[:min(len(lengths), cascadeSample)]; saves(e.stack.findRuns(first).count(), len(first), 70) {
		return e.stack.appendCascade(dst, lengths, 0)
	}
	return e.stack.appendCascade(dst, lengths, maxDepth)
}

// appendText appends the body of encText, and returns its flags.
func (e *Encoder) appendText(dst []byte, v *columnar.Vector, from, to int) (byte, []byte) {
	dst, data := e.appendLengths(dst, v, from, to), v.Data[v.Offsets[from]:v.Offsets[to]]
	if len(data) >= threshold.CompressedBytes.Int() {
		if out := appendZstd(dst, data); saves(len(out)-len(dst), len(data), 12) {
			return flagCompressed, out
		}
	}
	return 0, append(dst, data...)
}

// appendSymbols appends the body of encSymbols.
func (e *Encoder) appendSymbols(dst []byte, v *columnar.Vector, from, to int) []byte {
	defer e.stack.release(e.stack.used)
	lengths := e.stack.take(to - from)
	codes := e.symbols.Encode(e.codes[:0], v.Data, v.Offsets[from:to+1], lengths)
	if cap(codes) <= 4*wideBlockBytes {
		e.codes = codes
	}
	return append(binary.AppendVarint(e.appendRowLengths(dst, lengths), int64(valueBytes(v, from, to))), codes...)
}
