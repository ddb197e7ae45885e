package encoding

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sort"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
)

// Doubles that are short decimals are stored as integers with a common scale, after the idea of
// ALP (adaptive lossless floating-point compression):
//
//	scale       two doubles
//	count       4 bytes: of the exceptions
//	rows        4 bytes for each exception, ascending
//	exceptions  8 bytes each
//	integers    AppendPacked, with a neighbour's value in the place of an exception
//
// An exception is any value whose bits the scale does not reproduce, such as -0 or NaN.
const decimalsHead = 8 + 8 + 4

// scale is a negative power of ten as the sum of two doubles. A product with it is rounded like
// a division by the power. With a low of 0, it is rounded like a product with 0.1 or 0.01.
type scale struct{ high, low float64 }

// The bits of integerBias + n are those of integerBias plus n, for an n below maxInteger in size.
const (
	integerBias     = 3 << 51
	integerBiasBits = 0x4338000000000000
	maxInteger      = 1 << 51
)

// apply returns the bits of the double that an integer stands for.
func (s scale) apply(n int64) int64 {
	x := math.Float64frombits(uint64(n+integerBiasBits)) - integerBias
	return int64(math.Float64bits(math.FMA(x, s.high, x*s.low)))
}

// applyAll replaces integers by the bits of their doubles.
func (s scale) applyAll(values []int64) {
	for i := scaleVector(values, s); i < len(values); i++ {
		values[i] = s.apply(values[i])
	}
}

// integerOf returns the integer that stands for the bits of a double, if there is one.
func (s scale) integerOf(value int64, power float64) (int64, bool) {
	n := int64(math.Float64bits(math.Float64frombits(uint64(value))*power+integerBias)) - integerBiasBits
	return n, uint64(n+maxInteger) < 2*maxInteger && s.apply(n) == value
}

const (
	decimalSample  = 96
	maxExponent    = 18
	exceptionBits  = 8 * (4 + 8)
	maxDecimalBits = 52 // for a value, on average
)

// chooseScale returns the scale that stores a sample in the fewest bits, and its power of ten.
// The power is 0 if none saves enough.
func chooseScale(values []int64) (best scale, bestPower float64) {
	var sample [decimalSample]int64
	for i := range sample {
		sample[i] = values[sampleRow(i, len(values))]
	}
	least, power := maxDecimalBits*len(sample), 1.0
	for range maxExponent + 1 {
		high := 1 / power
		for _, s := range []scale{{high, math.FMA(-high, power, 1) / power}, {high, 0}} {
			low, top, exceptions := int64(maxInteger), int64(-maxInteger), 0
			for _, value := range sample {
				if n, ok := s.integerOf(value, power); ok {
					low, top = min(low, n), max(top, n)
				} else {
					exceptions++
				}
			}
			if size := bits.Len64(uint64(max(top-low, 0)))*len(sample) + exceptions*exceptionBits; size < least {
				if best, bestPower, least = s, power, size; exceptions == 0 {
					return best, bestPower // a larger power only adds bits
				}
			}
		}
		power *= 10
	}
	return best, bestPower
}

// decimalChunk is doubles as integers with one scale.
type decimalChunk struct {
	scale
	values, integers []int64
	rows             []int32 // of the exceptions
}

// toDecimals converts the bits of doubles, in the memory of the Encoder. It returns nil if that saves too little.
func (e *Encoder) toDecimals(values []int64) *decimalChunk {
	if len(values) < threshold.DecimalRows.Int() {
		return nil
	}
	s, power := chooseScale(values)
	if power == 0 {
		return nil
	}
	e.integers = slices.Grow(e.integers[:0], len(values))[:len(values)]
	var rows []int32
	last := int64(0)
	for i, value := range values {
		n, ok := s.integerOf(value, power)
		if !ok {
			n, rows = last, append(rows, int32(i))
		}
		e.integers[i], last = n, n
	}
	for i := min(len(rows), len(values)-1) - 1; i >= 0; i-- {
		if int(rows[i]) == i { // no integer comes before it
			e.integers[i] = e.integers[i+1]
		}
	}
	if packedBits(e.integers)+len(rows)*exceptionBits > maxDecimalBits*len(values) {
		return nil
	}
	return &decimalChunk{s, values, e.integers, rows}
}

// appendHead appends all that precedes the integers of the rows [from, to).
func (d *decimalChunk) appendHead(dst []byte, from, to int) []byte {
	first, _ := slices.BinarySearch(d.rows, int32(from))
	end, _ := slices.BinarySearch(d.rows, int32(to))
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(d.high))
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(d.low))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(end-first))
	for _, row := range d.rows[first:end] {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(int(row)-from))
	}
	for _, row := range d.rows[first:end] {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(d.values[row]))
	}
	return dst
}

// decimals is what turns the packed integers of a chunk into its doubles.
type decimals struct {
	scale
	rows, exceptions []byte // as they are stored
}

// readDecimals reads the decimal header of v at an offset, and also returns the offset of the integers. The result may
// alias src.
func readDecimals(v *columnar.Vector, src *Buffer, at int) (*decimals, int, error) {
	if coltype.LayoutOf(v.Type) != coltype.Float64 {
		return nil, 0, fmt.Errorf("scaled integers of type %s", v.Type)
	}
	head, err := src.Slice(at, at+decimalsHead)
	if err != nil {
		return nil, 0, fmt.Errorf("scale of doubles: %w", err)
	}
	s := scale{math.Float64frombits(binary.LittleEndian.Uint64(head)), math.Float64frombits(binary.LittleEndian.Uint64(head[8:]))}
	if !(s.high > 0 && s.high <= 1 && math.Abs(s.low) < s.high) {
		return nil, 0, fmt.Errorf("doubles with the scale %g + %g", s.high, s.low)
	}
	count := int(binary.LittleEndian.Uint32(head[16:]))
	at += decimalsHead
	body, err := src.Slice(at, at+12*count)
	if err != nil {
		return nil, 0, fmt.Errorf("%d exceptions of doubles: %w", count, err)
	}
	return &decimals{s, body[:4*count], body[4*count:]}, at + len(body), nil
}

// readWholeDecimals is readDecimals for all rows of v. It also checks the rows of the exceptions,
// and returns the bytes of the integers.
func readWholeDecimals(v *columnar.Vector, src []byte) (*decimals, []byte, error) {
	d, at, err := readDecimals(v, &Buffer{piece: src, size: len(src)}, 0)
	if err != nil {
		return nil, nil, err
	}
	for i := range d.count() {
		if row := d.row(i); row >= v.Len || i > 0 && row <= d.row(i-1) {
			return nil, nil, fmt.Errorf("exception %d of %d doubles is in row %d", i, v.Len, row)
		}
	}
	return d, src[at:], nil
}

func (d *decimals) count() int    { return len(d.rows) / 4 }
func (d *decimals) row(i int) int { return int(binary.LittleEndian.Uint32(d.rows[4*i:])) }

// restore replaces the integers of consecutive rows by the bits of their doubles: those in sel,
// or all if sel is nil. from is the first row.
func (d *decimals) restore(values []int64, from int, sel []int32) {
	if sel == nil {
		d.applyAll(values)
	}
	for _, i := range sel {
		values[i] = d.apply(values[i])
	}
	for i := sort.Search(d.count(), func(i int) bool { return d.row(i) >= from }); i < d.count(); i++ {
		at := uint(d.row(i) - from)
		if at >= uint(len(values)) {
			break
		}
		values[at] = int64(binary.LittleEndian.Uint64(d.exceptions[8*i:]))
	}
}

func decodeDecimals(v *columnar.Vector, src []byte) error {
	d, src, err := readWholeDecimals(v, src)
	if err != nil {
		return err
	}
	v.Data, err = unpackAll[int64](v.Len, src)
	if err != nil {
		return err
	}
	d.restore(columnar.Values[int64](v), 0, nil)
	return nil
}

func decimalsRange(v *columnar.Vector, rows int, src *Buffer, at, from, to int) error {
	d, at, err := readDecimals(v, src, at)
	if err != nil {
		return err
	}
	v.Data, err = rangeBytes[int64](rows, src, at, from, to)
	if err != nil {
		return err
	}
	d.restore(columnar.Values[int64](v), from, nil)
	return nil
}
