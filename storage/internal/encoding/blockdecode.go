package encoding

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/base/simd"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// hasBlockReader reports whether a blockReader decodes a block. Decode handles the other encodings.
func hasBlockReader(src []byte) bool {
	if len(src) < 2 {
		return false
	}
	enc := encoding(src[0])
	return enc >= encCodes || enc == encPacked || enc == encDecimals || enc == encPlain && src[1]&flagCompressed == 0
}

// decodeBlock decodes a block into a vector that has only its Type and Len. It may use the capacity of Data, Offsets and
// Codes. The result does not alias src.
func decodeBlock(out *columnar.Vector, src []byte, sh *shared) error {
	if hasBlockReader(src) {
		return decodeRows(out, out.Len, src, sh, 0)
	}
	v, err := Decode(out.Type, out.Len, src)
	if err == nil {
		*out = *v
	}
	return err
}

// decodeBlockRange decodes the rows [from, to) of a block. It returns nil if that costs as much as all rows.
func decodeBlockRange(dt arrow.DataType, rows int, src []byte, sh *shared, from, to int) (*columnar.Vector, error) {
	if inside := 0 <= from && from <= to && to <= rows; !inside || !hasBlockReader(src) {
		block := &Buffer{piece: src, size: len(src)}
		return DecodeRange(dt, rows, block, from, to, func(at, entries int) (*columnar.Vector, error) {
			return DecodeDictionary(dt, block, at, entries)
		})
	}
	if encoding(src[0]) == encOwnDictionary || src[1]&flagCompressed != 0 {
		return nil, nil
	}
	out := &columnar.Vector{Type: dt, Len: to - from}
	if err := decodeRows(out, rows, src, sh, from); err != nil {
		return nil, err
	}
	return out, nil
}

// decodeRows is decodeBlock for out.Len rows from a row on.
func decodeRows(out *columnar.Vector, rows int, src []byte, sh *shared, from int) error {
	r := openBlock(src, rows, sh)
	if valid := r.validity(); valid != nil {
		out.Valid = make([]byte, columnar.BitmapBytes(out.Len))
		columnar.CopyBits(out.Valid, 0, valid, from, out.Len)
	}
	switch r.enc {
	case encText, encSymbols, encHex, encPrefixes:
		if coltype.IsNumeric(out.Type) {
			out.Offsets = nil // The offsets of words are shared by all vectors.
		}
		out.Data, out.Offsets, out.Codes = out.Data[:0], append(resized(out.Offsets, out.Len+1)[:0], 0), nil
		r.appendStrings(out, from, from+out.Len, nil)
	case encOwnDictionary:
		if own, rest, err := readDictionary(out.Type, r.src, min(rows-1, maxDictionary)); r.check(err) {
			r.shared, r.src = *own, rest
			r.codes(out, from)
		}
	case encCodes, encCodeCascade:
		r.codes(out, from)
	default:
		r.numbers(out, from)
	}
	return r.close()
}

// resized returns n elements of unspecified values, in the memory of s if they fit.
func resized[T any](s []T, n int) []T {
	if n <= cap(s) {
		return s[:n]
	}
	return alloc.Uncleared[T](n)
}

// numbers reads the body of a block of values of a fixed width.
func (r *blockReader) numbers(out *columnar.Vector, from int) {
	width, words := columnar.Width(out.Type), coltype.IsNumeric(out.Type)
	if words {
		width = numeric.WordBytes
	}
	out.Data, out.Offsets, out.Codes = resized(out.Data, out.Len*width), nil, nil
	switch {
	case r.enc == encPlain && width > 0 && !words:
		if all := r.bytes(r.rows * width); r.err == nil {
			copy(out.Data, all[from*width:])
		}
	case r.enc == encDecimals || r.enc == encDecimalCascade:
		r.decimals(out, from)
	case r.enc == encHalves && width == 16:
		r.halves(out, from)
	case r.enc != encPacked && r.enc != encCascade:
		r.fail("unknown encoding %d for type %s", r.enc, out.Type)
	case width == 1:
		readIntegers(r, out.Data, from)
	case width == 2:
		readIntegers(r, columnar.Values[int16](out), from)
	case width == 4:
		readIntegers(r, columnar.Values[int32](out), from)
	case width == 8:
		readIntegers(r, columnar.Values[int64](out), from)
		setWordOffsets(out)
	case out.Type.ID() == arrow.DECIMAL128:
		halves := columnar.Values[int64](out)
		readIntegers(r, halves[:out.Len], from)
		extendSigns(halves, halves[:out.Len])
	default:
		r.fail("integers of type %s", out.Type)
	}
}

// readIntegers reads a block's integer for each row, which are packed or a cascade as its encoding says.
func readIntegers[T packable](r *blockReader, out []T, from int) {
	switch wide, isWide := any(out).([]int64); {
	case r.enc <= encCodes:
		readPacked(r, out, r.rows, from)
	case isWide:
		r.cascade(wide, r.rows, from, 0)
	default:
		simd.Narrow(out, r.integers(r.rows, from, from+len(out)))
	}
}

func (r *blockReader) decimals(out *columnar.Vector, from int) {
	d, at, err := readDecimals(out, &Buffer{piece: r.src, size: len(r.src)}, 0)
	if !r.check(err) {
		return
	}
	r.src = r.src[at:]
	if r.enc == encDecimalCascade {
		noteRead(readDecimalCascade)
	}
	readIntegers(r, columnar.Values[int64](out), from)
	d.restore(columnar.Values[int64](out), from, nil)
}

func (r *blockReader) halves(out *columnar.Vector, from int) {
	noteRead(readHalves)
	words := columnar.Values[int64](out)
	for half := range 2 {
		for i, word := range r.integers(r.rows, from, from+out.Len) {
			words[2*i+half] = word
		}
	}
	orderBytes(words, out.Type)
}

// codes reads codes into the reader's dictionary. Text keeps them, and numbers are looked up.
func (r *blockReader) codes(out *columnar.Vector, from int) {
	switch sh := r.shared; {
	case sh.dict != nil:
		if r.enc != encCodes && len(r.src) > 0 && method(r.src[0]) != byPacking {
			noteRead(readCodeCascade)
		}
		out.Data, out.Offsets, out.Codes, out.Dict = nil, nil, resized(out.Codes, out.Len), sh.dict
		readCodes(r, out.Codes, from)
	case sh.numbers != nil:
		noteRead(readNumberDictionary)
		codes, width := r.take(out.Len), columnar.Width(out.Type)
		out.Data, out.Offsets, out.Codes = resized(out.Data, out.Len*width), nil, nil
		switch readCodes(r, codes, from); {
		case r.err != nil:
		case width == 2:
			lookUp(columnar.Values[uint16](out), columnar.Values[uint16](sh.numbers), codes)
		case width == 4:
			lookUp(columnar.Values[uint32](out), columnar.Values[uint32](sh.numbers), codes)
		case width == 8:
			lookUp(columnar.Values[uint64](out), columnar.Values[uint64](sh.numbers), codes)
		default:
			lookUp(columnar.Values[[16]byte](out), columnar.Values[[16]byte](sh.numbers), codes)
		}
	default:
		r.fail("codes without a dictionary")
	}
}

func readCodes[T packable](r *blockReader, codes []T, from int) {
	if readIntegers(r, codes, from); len(codes) == 0 {
		return
	}
	entries := cmp.Or(r.shared.dict, r.shared.numbers).Len
	if low, high := simd.MinMax(codes); low < 0 || int(high) >= entries {
		r.fail("codes %d to %d of a dictionary of %d", low, high, entries)
	}
}

func lookUp[T any](out, entries []T, codes []int64) {
	for i, code := range codes {
		out[i] = entries[code]
	}
}
