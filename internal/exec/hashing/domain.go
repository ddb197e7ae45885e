package hashing

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numericvec"
)

// domain gives the values of one key column the codes below size. The code of NULL is size.
// Values with different bytes get different codes, even if they are equal.
type domain struct {
	kind domainKind
	size int32

	constant    []byte // empty for NULL
	dict        knownDictionary
	least, most int64  // of the values that a range was fitted to
	low         uint64 // has the code 0
	list        *valueList
}

type domainKind uint8

const (
	noDomain domainKind = iota
	constantDomain
	dictionaryDomain
	rangeDomain // integers that lie close together
	listDomain  // few values of up to 16 bytes
)

// Bounds of a domain.
const (
	maxConstant = 1 << 10 // bytes
	maxListed   = 1 << 13
)

// codeScratch holds one column of a batch.
type codeScratch struct {
	low, high []uint64 // the bytes of each value
	codes     []int32
	constant  []byte
}

// fit makes the domain cover n rows of v, and reports whether it could.
func (d *domain) fit(v *columnar.Vector, sel []int32, n int, keep bool, s *codeScratch) bool {
	before := d.kind
	d.kind = noDomain
	if !keep {
		before = noDomain
	}
	switch {
	case v.Const:
		if s.loadConstant(v) {
			d.kind, d.size, d.constant = constantDomain, 0, append(d.constant[:0], s.constant...)
		}
	case v.Dict != nil:
		if v.Dict.Len > 0 {
			d.kind, d.size = dictionaryDomain, int32(v.Dict.Len)
			d.dict.set(v.Dict, n)
		}
	case !s.load(v, sel, n):
	case before != listDomain && d.fitRange(v.Type, s.low, before == rangeDomain):
		d.kind = rangeDomain
	default:
		if before != listDomain {
			d.list = d.list.emptied()
		}
		// If a batch has mostly new values, later batches probably will too.
		if d.list.number(s, min(maxListed/2, len(d.list.values)+64+n*3/4)) {
			d.kind, d.size = listDomain, int32(len(d.list.values)*3/2+4)
		}
	}
	return d.kind != noDomain
}

func (d *domain) fitRange(dt arrow.DataType, words []uint64, keep bool) bool {
	if width := columnar.Width(dt); width == 0 || width > 8 || arrow.IsFloating(dt.ID()) {
		return false
	}
	least, most := simd.MinMax(vec.BytesAs[int64](columnar.Bytes(words)))
	if keep {
		least, most = min(least, d.least), max(most, d.most)
	}
	span := uint64(most) - uint64(least)
	margin := span / 8
	d.least, d.most, d.low, d.size = least, most, uint64(least)-margin, int32(span+1+2*margin)
	return span < uint64(threshold.CellRange.Int())
}

// addCodes adds stride times the code of each row to its cell. It returns false if the
// domain lacks a value.
func (d *domain) addCodes(cells []int32, stride int32, v *columnar.Vector, sel []int32, s *codeScratch) bool {
	n := len(cells)
	s.codes = vec.Resize(s.codes, n)
	codes := s.codes
	switch {
	case v.Const:
		return d.kind == constantDomain && s.loadConstant(v) && string(s.constant) == string(d.constant)
	case v.Dict != nil:
		switch {
		case d.kind != dictionaryDomain || !d.dict.equals(v.Dict):
			return false
		case sel == nil:
			codes = v.Codes[:n]
		case v.Valid == nil:
			addSelected(cells, v.Codes, sel, stride)
			return true
		default:
			for i, row := range sel[:n] {
				codes[i] = v.Codes[row]
			}
		}
	case d.kind == rangeDomain:
		if s.load(v, sel, n); offsets(codes, s.low, d.low) >= uint64(d.size) {
			return false
		}
	case d.kind != listDomain || !s.load(v, sel, n) || !d.list.number(s, int(d.size)):
		return false
	}
	if !vec.MayHaveNulls(v) {
		simd.AddScaled(cells, codes, stride)
		return true
	}
	valid, null := v.Valid, d.size
	for i, row := range vec.Rows(sel, n) {
		cells[i] += (null ^ (null^codes[i])&-int32(bitmap.At(valid, row))) * stride
	}
	return true
}

//go:noinline
func addSelected(cells, codes, sel []int32, stride int32) {
	for i, row := range sel[:len(cells)] {
		cells[i] += codes[row] * stride
	}
}

// offsets writes the distance of each word from low, and returns the greatest.
//
//go:noinline
func offsets(codes []int32, words []uint64, low uint64) (most uint64) {
	for i, w := range words[:len(codes)] {
		codes[i], most = int32(w-low), max(most, w-low)
	}
	return most
}

// loadConstant identifies a constant. It returns false for a long or nested one.
func (s *codeScratch) loadConstant(v *columnar.Vector) bool {
	s.constant = s.constant[:0]
	switch width := columnar.Width(v.Type); {
	case vec.AllNull(v):
	case width > 0:
		s.constant = append(s.constant, v.Data[:width]...)
	case coltype.LayoutOf(v.Type) == coltype.Bytes && len(v.BytesAt(0)) <= maxConstant:
		s.constant = append(append(s.constant, 0), v.BytesAt(0)...)
	default:
		return false
	}
	return true
}

// load identifies n rows of a plain vector by low and, if they are wide, by high. It returns
// false if a value does not fit.
func (s *codeScratch) load(v *columnar.Vector, sel []int32, n int) bool {
	s.low, s.high = vec.Resize(s.low, n), s.high[:0]
	rows := vec.Rows(sel, n)
	if coltype.IsNumeric(v.Type) {
		if words := numericvec.Words(v, v.Len); words != nil { // They are loaded like integers.
			v = &columnar.Vector{Type: arrow.PrimitiveTypes.Int64, Len: v.Len, Valid: v.Valid, Data: columnar.Bytes(words)}
		}
	}
	switch columnar.Width(v.Type) {
	case 0:
		s.high = vec.Resize(s.high, n)
		return coltype.LayoutOf(v.Type) == coltype.Bytes && loadShortStrings(s.low, s.high, v, rows)
	case 16:
		s.high = vec.Resize(s.high, n)
		values := columnar.Values[vec.Word128](v)
		for i, row := range rows {
			s.low[i], s.high[i] = values[row][0], values[row][1]
		}
	case 1:
		loadIntegers[uint8](s.low, v, sel)
	case 2:
		loadIntegers[int16](s.low, v, sel)
	case 4:
		loadIntegers[int32](s.low, v, sel)
	default:
		loadIntegers[int64](s.low, v, sel)
	}
	if v.Valid != nil {
		hideNulls(s.low, v.Valid, rows)
		hideNulls(s.high, v.Valid, rows[:len(s.high)])
	}
	return true
}

// hideNulls replaces the unspecified words of NULLs by a word that occurs in the batch.
func hideNulls(words []uint64, valid []byte, rows []int32) {
	filler := uint64(0)
	for i, row := range rows {
		if bitmap.At(valid, row) != 0 {
			filler = words[i]
			break
		}
	}
	for i, row := range rows {
		words[i] = filler ^ (filler^words[i])&-uint64(bitmap.At(valid, row))
	}
}

// prefixMasks keeps the first n of 16 bytes.
var prefixMasks = func() (masks [16][2]uint64) {
	for n := range masks {
		masks[n] = [2]uint64{1<<(8*n) - 1, 1<<(8*max(n-8, 0)) - 1}
	}
	return masks
}()

// loadShortStrings packs each string and its length into two words. It returns false if one
// has more than 15 bytes.
func loadShortStrings(low, high []uint64, v *columnar.Vector, rows []int32) bool {
	data, offsets := v.Data, v.Offsets
	low, high = low[:len(rows)], high[:len(rows)]
	var last [16]byte
	for i, row := range rows {
		start := int(offsets[row])
		n, p := uint(int(offsets[row+1])-start), &last
		switch {
		case n > 15:
			return false
		case start+16 <= len(data):
			p = (*[16]byte)(data[start:])
		default:
			copy(last[:], data[start:])
		}
		low[i] = binary.LittleEndian.Uint64(p[:8]) & prefixMasks[n][0]
		high[i] = binary.LittleEndian.Uint64(p[8:])&prefixMasks[n][1] | uint64(n)<<56
	}
	return true
}

// valueList numbers values in the order of their arrival. Its index is sparse, so that a
// search seldom needs a second step.
type valueList struct {
	seed   uint64
	values [][2]uint64
	index  [4 * maxListed]uint16 // 1 + a position in values; 0 is empty
}

// emptied returns l without values, or a new list if l is nil.
func (l *valueList) emptied() *valueList {
	if l == nil {
		return &valueList{seed: NewSeed().word}
	}
	clear(l.index[:])
	l.values = l.values[:0]
	return l
}

// number fills s.codes. It returns false if the list would get more than limit values.
func (l *valueList) number(s *codeScratch, limit int) bool {
	s.codes = vec.Resize(s.codes, len(s.low))
	codes, lows, highs, seed := s.codes, s.low, s.high, l.seed
	if len(lows) > 1 && allEqual(lows) && allEqual(highs) {
		lows = lows[:1] // as with a truncated time
	}
	for i, low := range lows {
		high := uint64(0)
		if i < len(highs) {
			high = highs[i]
		}
		a, b := bits.Mul64(low^seed, high^hashMul)
		at := (a ^ b) * hashMul >> 32 % uint64(len(l.index))
		for {
			code := int(l.index[at]) - 1
			if code < 0 {
				if code = len(l.values); code >= limit {
					return false
				}
				l.index[at], l.values = uint16(code+1), append(l.values, [2]uint64{low, high})
			}
			if value := &l.values[code]; value[0] == low && value[1] == high {
				codes[i] = int32(code)
				break
			}
			at = (at + 1) % uint64(len(l.index))
		}
	}
	for filled := len(lows); filled < len(codes); filled *= 2 {
		copy(codes[filled:], codes[:filled])
	}
	return len(l.values) <= limit
}

func allEqual(words []uint64) bool {
	return len(words) == 0 || bytes.Equal(columnar.Bytes(words[1:]), columnar.Bytes(words[:len(words)-1]))
}
