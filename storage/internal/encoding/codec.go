package encoding

import (
	"encoding/binary"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
)

// The encodings that the Unblocked format lacks. A nested block is as appendChild writes it.
const (
	encCodes          encoding = 14 // packed codes into the shared dictionary of text
	encCodeCascade    encoding = 15 // cascade of codes into the shared dictionary of any type
	encOwnDictionary  encoding = 16 // nested block of entries, cascade of codes
	encCascade        encoding = 17 // cascade of the bits of values of up to 8 bytes, or of the words of numerics
	encDecimalCascade encoding = 18 // encDecimals with a cascade of the integers
	encHalves         encoding = 19 // a cascade for each half of values of 16 bytes
	encText           encoding = 20 // cascade of lengths, bytes; with flagCompressed those are a zstd frame
	encSymbols        encoding = 21 // cascade of the lengths in codes, total of decoded bytes, codes into the shared symbols
	encHex            encoding = 22 // cascade of lengths, hexPattern, a byte for each pair of digits
	encPrefixes       encoding = 24 // see prefixes.go; only in the Prefixed format
)

// Shredded is the first byte of the chunks of package shred. No encoding has its number.
const Shredded = 23

const (
	// wideBlockBytes is the most decoded bytes of a block of several rows of average size.
	wideBlockBytes = 64 << 10
)

// chunkPlan is the choice of encodings for the blocks of a chunk. It is valid until its Encoder makes another.
type chunkPlan struct {
	blockRows int              // a power of two
	shared    []byte           // that the blocks refer to; see readShared
	stored    *columnar.Vector // the values, with a dictionary if they are text that has one

	e      *Encoder
	nested bool // the plan is for one block, which cannot refer to shared bytes
	// body appends the body of a block. The block's validity is not its concern.
	body func(dst []byte, from, to int) (encoding, byte, []byte, error)
}

// plan chooses the encodings of a flat vector by samples. Some row must not be NULL.
func (e *Encoder) plan(v *columnar.Vector) (*chunkPlan, error) { return e.newPlan(v, false) }

func (e *Encoder) newPlan(v *columnar.Vector, nested bool) (p *chunkPlan, err error) {
	if v.Valid != nil && v.NullCount() == 0 {
		c := *v
		c.Valid = nil
		v = &c
	}
	if v.Valid != nil {
		v = fillNulls(v)
	}
	p = &chunkPlan{blockRows: mostBlockRows(v), stored: v, e: e, nested: nested}
	switch {
	case coltype.IsNumeric(v.Type):
		p.planNumerics(v)
	case isText(v.Type) && e.Effort == Plain:
		err = p.planPlainText(v)
	case isText(v.Type):
		err = p.planText(v)
	case columnar.Width(v.Type) > 0:
		err = p.planNumbers(v)
	default:
		p.blockRows = wideBlockRows(v)
		p.body = func(dst []byte, from, to int) (encoding, byte, []byte, error) {
			return encodeNested(dst, v.Slice(from, to), e.appendNested)
		}
	}
	return p, err
}

// appendBlock appends the block of the rows [from, to).
func (p *chunkPlan) appendBlock(dst []byte, from, to int) ([]byte, error) {
	head := len(dst)
	dst = append(withRoom(dst, 16*(to-from)), 0, 0)
	if v := p.stored; v.Valid != nil {
		dst = append(dst, make([]byte, columnar.BitmapBytes(to-from))...)
		columnar.CopyBits(dst[head+2:], 0, v.Valid, from, to-from)
		switch values := columnar.CountBits(dst[head+2:], to-from); {
		case values == to-from:
			dst = dst[:head+2]
		case values == 0 && v.Dict == nil:
			return append(dst[:head], byte(encNull), 0), nil
		default:
			dst[head+1] = flagHasNulls
		}
	}
	enc, flags, dst, err := p.body(dst, from, to)
	if err != nil {
		return nil, err
	}
	dst[head], dst[head+1] = byte(enc), dst[head+1]|flags
	if enc > encCodes && dst[head+1]&flagHasNulls != 0 { // The cache reads the bitmaps of the other encodings in place.
		dst = p.e.shortenValidity(dst, head, to-from)
	}
	return dst, nil
}

// appendNested appends a flat vector as one block without shared bytes. It leaves the current plan valid.
func (e *Encoder) appendNested(dst []byte, v *columnar.Vector) (_ []byte, err error) {
	if e.inner == nil {
		e.inner = new(Encoder)
	}
	e.inner.Effort = e.Effort
	if v.Len == 0 || v.Type.ID() == arrow.NULL || v.NullCount() == v.Len {
		return e.inner.appendUnblocked(dst, v)
	}
	p, err := e.inner.newPlan(v, true)
	if err != nil {
		return nil, err
	}
	return p.appendBlock(dst, 0, v.Len)
}

// planDictionary stores codes into flat entries.
func (p *chunkPlan) planDictionary(entries *columnar.Vector, codes []int32) error {
	e := p.e
	own := p.nested || len(codes) <= p.blockRows
	appendEntries := e.appendNested
	if !own {
		appendEntries = func(dst []byte, v *columnar.Vector) ([]byte, error) { return e.appendEntries(dst, v, codes) }
	}
	nested, err := appendChild([]byte{sharedDictionary}, entries, appendEntries)
	if err != nil {
		return err
	}
	values := &columnar.Vector{Type: arrow.PrimitiveTypes.Int32, Len: len(codes), Data: columnar.Bytes(codes)}
	if !own {
		p.shared = nested
	}
	cascades := e.sampleCascades(values).pays
	p.body = func(dst []byte, from, to int) (encoding, byte, []byte, error) {
		enc := encCodeCascade
		if own {
			enc, dst = encOwnDictionary, append(dst, nested[1:]...)
		}
		if cascades {
			if out, ok := e.tryCascade(dst, values, from, to); ok {
				return enc, 0, out, nil
			}
		}
		if own || !isText(entries.Type) {
			return enc, 0, AppendPacked(append(dst, byte(byPacking)), codes[from:to]), nil
		}
		return encCodes, 0, AppendPacked(dst, codes[from:to]), nil
	}
	return nil
}

// mostBlockRows returns the rows of a block of narrow values. With the smallest thresholds, small chunks have many blocks too.
func mostBlockRows(v *columnar.Vector) int {
	if threshold.Shrunk() {
		return 1 << min(max(bits.Len(uint(v.Len))-4, 3), maxBlockShift)
	}
	return 1 << maxBlockShift
}

// wideBlockRows returns the rows of a block of values of varying size.
func wideBlockRows(v *columnar.Vector) int {
	rows := wideBlockBytes * v.Len / max(valueBytes(v, 0, v.Len), 1)
	return 1 << (bits.Len(uint(min(max(rows, 1), mostBlockRows(v)))) - 1)
}

// valueBytes estimates the size of the values in some rows, without offsets and validity.
func valueBytes(v *columnar.Vector, from, to int) (n int) {
	switch {
	case from == to:
	case v.Const || v.Dict != nil:
		n = 4 * (to - from)
	case isText(v.Type):
		n = int(v.Offsets[to] - v.Offsets[from])
	case v.Type.ID() == arrow.LIST:
		n = valueBytes(v.Children[0], int(v.Offsets[from]), int(v.Offsets[to]))
	default:
		n = columnar.Width(v.Type) * (to - from)
		for _, field := range v.Children {
			n += valueBytes(field, from, to)
		}
	}
	return n
}

// saves reports whether a size is at least some percent below another one. Every choice of an encoding asks it. With the
// smallest thresholds it answers by a hash of the sizes, so that tests get all encodings from any data.
func saves(size, other, percent int) bool {
	if threshold.Shrunk() {
		var key [8]byte
		binary.LittleEndian.PutUint64(key[:], uint64(size<<32+other<<8+percent))
		return xxhash.Sum64(key[:])%2 == 0
	}
	return size*100 <= other*(100-percent) && size < other
}

// repays reports whether an encoding of some rows saves enough bits to replace one that is faster to read.
func (e *Encoder) repays(size, faster, rows int) bool {
	if e.Compact || faster-size >= 8*rows {
		return saves(size, faster, 25)
	}
	return saves(size+rows/4, faster, 60)
}
