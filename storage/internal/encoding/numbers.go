package encoding

import (
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
	"skein/internal/types/numericvec"
)

// This file chooses and writes the blocks of values of a fixed width.

// estimate is what samples of a chunk show.
type estimate struct {
	pays   bool // a cascade repays in some sample
	simple int  // bits of all rows, if they are packed or plain
	best   int  // bits of all rows, with cascades where they repay
}

// planNumbers plans a vector whose NULL rows have a neighbour's value.
func (p *chunkPlan) planNumbers(v *columnar.Vector) error {
	e, integers := p.e, v
	if e.Effort == Plain {
		p.planIntegers(v, nil, false)
		return nil
	}
	var scaled *decimalChunk
	if coltype.LayoutOf(v.Type) == coltype.Float64 {
		if scaled = e.toDecimals(columnar.Values[int64](v)[:v.Len]); scaled != nil {
			integers = integerVector(scaled.integers)
		}
	}
	sampled := e.sampleCascades(integers)
	if scaled != nil {
		sampled.best += len(scaled.rows) * exceptionBits
	}
	if entries, codes := e.numbers.build(v, sampled.best, e.repays); entries != nil {
		e.saved += (sampled.simple - packedBits(codes)) / 8
		return p.planDictionary(entries, codes)
	}
	p.planIntegers(integers, scaled, sampled.pays)
	return nil
}

func integerVector(values []int64) *columnar.Vector {
	return &columnar.Vector{Type: arrow.PrimitiveTypes.Int64, Len: len(values), Data: columnar.Bytes(values)}
}

// planIntegers stores the bits of the values. scaled is nil unless they stand for doubles.
func (p *chunkPlan) planIntegers(v *columnar.Vector, scaled *decimalChunk, cascades bool) {
	width, simple, cascaded := columnar.Width(v.Type), encPacked, encCascade
	switch {
	case scaled != nil:
		simple, cascaded = encDecimals, encDecimalCascade
	case width > 8:
		simple, cascaded = encPlain, encHalves
	case !isPacked(v.Type):
		simple = encPlain
	}
	p.body = func(dst []byte, from, to int) (encoding, byte, []byte, error) {
		if scaled != nil {
			dst = scaled.appendHead(dst, from, to)
		}
		if cascades {
			if out, ok := p.e.tryCascade(dst, v, from, to); ok {
				return cascaded, 0, out, nil
			}
		}
		if simple == encPlain {
			return simple, 0, append(dst, v.Data[from*width:to*width]...), nil
		}
		return simple, 0, appendPackedRows(dst, v, from, to), nil
	}
}

func (p *chunkPlan) planNumerics(v *columnar.Vector) {
	if words := p.e.wordsOf(v); len(words) > 0 {
		if _, _, ok := numericvec.OneScale(words); ok {
			integers := integerVector(words)
			p.planIntegers(integers, nil, p.e.sampleCascades(integers).pays)
			return
		}
	}
	p.blockRows = wideBlockRows(v)
	p.body = func(dst []byte, from, to int) (encoding, byte, []byte, error) {
		if enc, out, ok := p.e.appendNumerics(dst, v.Slice(from, to)); ok {
			return enc, 0, out, nil
		}
		flags, dst := p.e.appendText(dst, v, from, to)
		return encText, flags, dst, nil
	}
}

// isPacked reports whether encPacked holds the values of a type of fixed width.
func isPacked(dt arrow.DataType) bool {
	switch coltype.LayoutOf(dt) {
	case coltype.Bool, coltype.Int16, coltype.Int32, coltype.Int64:
		return true
	}
	return false
}

func appendPackedRows(dst []byte, v *columnar.Vector, from, to int) []byte {
	switch columnar.Width(v.Type) {
	case 1:
		return AppendPacked(dst, v.Data[from:to])
	case 2:
		return AppendPacked(dst, columnar.Values[int16](v)[from:to])
	case 4:
		return AppendPacked(dst, columnar.Values[int32](v)[from:to])
	}
	return AppendPacked(dst, columnar.Values[int64](v)[from:to])
}

// hasCascade reports whether values of a width can be stored as cascades.
func hasCascade(width int) bool { return width <= 16 && bits.OnesCount(uint(width)) == 1 }

// sampleCascades encodes up to three frames of a vector on trial.
func (e *Encoder) sampleCascades(v *columnar.Vector) (est estimate) {
	if e.Effort == Plain || v.Len < threshold.CascadedValues.Int() || !hasCascade(columnar.Width(v.Type)) {
		return est
	}
	samples, rows := min(1+v.Len/(32*FrameRows), 3), min(v.Len, FrameRows)
	for i := range samples {
		from := (v.Len - rows) * (2*i + 1) / (2 * samples)
		out, simple, pays := e.appendCascades(e.trial[:0], v, from, from+rows)
		e.trial, est.simple = out, est.simple+simple
		if pays {
			est.pays, simple = true, 8*len(out)
		}
		est.best += simple
	}
	return estimate{est.pays, est.simple * v.Len / (samples * rows), est.best * v.Len / (samples * rows)}
}

// tryCascade appends some rows as cascades, and reports whether that repays.
func (e *Encoder) tryCascade(dst []byte, v *columnar.Vector, from, to int) ([]byte, bool) {
	out, simple, pays := e.appendCascades(dst, v, from, to)
	if pays {
		e.saved += simple/8 - (len(out) - len(dst))
	}
	return out, pays
}

// appendCascades appends the body of encCascade or encHalves. It also returns the bits of the packed or plain rows.
func (e *Encoder) appendCascades(dst []byte, v *columnar.Vector, from, to int) (out []byte, simple int, pays bool) {
	s, width := &e.stack, columnar.Width(v.Type)
	defer s.release(s.used)
	values, simple := s.take(to-from), 8*width*(to-from)
	switch width {
	case 1:
		convert(values, v.Data[from:to])
	case 2:
		convert(values, columnar.Values[int16](v)[from:to])
	case 4:
		convert(values, columnar.Values[int32](v)[from:to])
	case 8:
		values = columnar.Values[int64](v)[from:to]
	default:
		out = dst
		for half := range 2 {
			for i, words := 0, columnar.Values[int64](v)[2*from+half:]; i < len(values); i++ {
				values[i] = words[2*i]
			}
			orderBytes(values, v.Type)
			out = s.appendCascade(out, values, 0)
		}
		return out, simple, saves(8*(len(out)-len(dst)), simple, 12)
	}
	if isPacked(v.Type) {
		simple = packedBits(values)
	}
	out = s.appendCascade(dst, values, 0)
	return out, simple, e.repays(8*(len(out)-len(dst)), simple, len(values))
}

func convert[To, From packable](to []To, from []From) {
	to = to[:len(from)]
	for i, v := range from {
		to[i] = To(v)
	}
}

// orderBytes reverses the bytes in the halves of UUIDs, so that those which begin with a time are close as integers.
func orderBytes(halves []int64, dt arrow.DataType) {
	if coltype.LayoutOf(dt) == coltype.FixedBytes {
		for i, half := range halves {
			halves[i] = int64(bits.ReverseBytes64(uint64(half)))
		}
	}
}
