package encoding

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/types/coltype"
	"skein/sqlstate"
	"skein/storage/internal/fsst"
)

// MaxRows is the maximum number of rows in a chunk.
const MaxRows = 128 << 10

// A chunk is one encoded column of one segment. It describes itself:
//
//	encoding  1 byte
//	flags     1 byte
//	validity  ceil(rows/8) bytes, when flagHasNulls
//	body      by encoding
//
// The number of rows and the type come from outside. Lists and structs nest
// the chunks of their children, each behind its length.
type encoding byte

const (
	encNull   encoding = 1 // every value is null; no body
	encConst  encoding = 2 // every value equals the body
	encPlain  encoding = 3 // little-endian values
	encPacked encoding = 4 // AppendPacked
	encDict   encoding = 5 // distinct strings, packed codes
	encBytes  encoding = 6 // packed lengths, bytes
	encList   encoding = 7 // packed lengths, child chunk
	encStruct encoding = 8 // child chunks
	// encTextBlocks is encBytes by firstTextBlock rows each. It is read only:
	// encSizedTextBlocks says how many rows there are in a block.
	encTextBlocks      encoding = 9
	encSizedTextBlocks encoding = 10
	encDecimals        encoding = 11 // doubles as scaled integers, from segment version 5 on
	encNumerics        encoding = 12 // see specialScale, from segment version 6 on
	encBlocks          encoding = 13 // a Directory and its blocks, from segment version 6 on
)

const (
	flagHasNulls   = 1 << 0
	flagCompressed = 1 << 1 // the body's bytes are an LZ4 block
)

// Encode appends the chunk for v. The vector must be flat: neither constant nor
// dictionary-encoded.
func Encode(dst []byte, v *columnar.Vector) ([]byte, error) {
	dst, _, err := new(Encoder).Encode(dst, v)
	return dst, err
}

// Encoder encodes chunks and reuses its memory. The zero value is ready.
type Encoder struct {
	Format Format
	Effort Effort
	// Compact accepts slower encodings for smaller savings. It suits values that are stored beside many others, and seldom read.
	Compact bool
	// AvoidZstd gives text symbols wherever they save something, however much smaller zstd would be.
	AvoidZstd bool

	choseZstd  bool // see ChoseZstd
	dictionary dictionaryBuilder
	numbers    numberDictionary
	integers   []int64
	stack      stack
	symbols    *fsst.Encoder  // nil until text needs it
	prefixes   *prefixEncoder // likewise
	codes      []byte         // of symbols
	trial      []byte         // a sample in some encoding
	inner      *Encoder       // for nested blocks
	saved      int            // bytes, against bit-packed or plain numbers
}

// Encode is the function of that name. It also returns v, with a dictionary if the
// chunk has one. That vector is valid until the next call.
func (e *Encoder) Encode(dst []byte, v *columnar.Vector) (_ []byte, stored *columnar.Vector, err error) {
	nulls := v.NullCount()
	if v.Type.ID() == arrow.NULL || (v.Len > 0 && nulls == v.Len) {
		return append(dst, byte(encNull), 0), v, nil
	}
	if nulls == 0 {
		if v.Valid != nil {
			c := *v
			c.Valid = nil
			v = &c
		}
		if out, ok := encodeConst(dst, v); ok {
			return out, v, nil
		}
	}
	if stored = v; isText(v.Type) && !coltype.IsNumeric(v.Type) {
		stored = e.dictionary.build(v)
	}
	head := len(dst)
	dst = append(withRoom(dst, len(stored.Data)/2+len(stored.Codes)), 0, 0)
	if nulls > 0 {
		dst[head+1] |= flagHasNulls
		dst = append(dst, v.Valid[:columnar.BitmapBytes(v.Len)]...)
		stored = fillNulls(stored)
	}
	enc, flags, dst, err := e.encodeBody(dst, stored)
	if err != nil {
		return nil, nil, err
	}
	dst[head] = byte(enc)
	dst[head+1] |= flags
	return dst, stored, nil
}

// withRoom returns dst with room for n more bytes. It at least doubles the capacity when it grows, because append grows
// a large slice by only a quarter.
func withRoom(dst []byte, n int) []byte {
	if len(dst)+n <= cap(dst) {
		return dst
	}
	return append(alloc.Uncleared[byte](max(len(dst)+n, 2*cap(dst)))[:0], dst...)
}

func (e *Encoder) encodeBody(dst []byte, v *columnar.Vector) (encoding, byte, []byte, error) {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool, coltype.Int16, coltype.Int32, coltype.Int64:
		return encPacked, 0, appendPackedRows(dst, v, 0, v.Len), nil
	case coltype.Float64:
		if scaled := e.toDecimals(columnar.Values[int64](v)[:v.Len]); scaled != nil {
			return encDecimals, 0, AppendPacked(scaled.appendHead(dst, 0, v.Len), scaled.integers), nil
		}
	case coltype.Bytes:
		if coltype.IsNumeric(v.Type) {
			if enc, dst, ok := e.appendNumerics(dst, v); ok {
				return enc, 0, dst, nil
			}
		}
		enc, flags, dst := encodeStrings(dst, v)
		return enc, flags, dst, nil
	}
	w := columnar.Width(v.Type)
	if w == 0 {
		return encodeNested(dst, v, e.appendUnblocked)
	}
	data := v.Data[:v.Len*w]
	if w >= 16 {
		dst, flags := appendCompressed(dst, data)
		return encPlain, flags, dst, nil
	}
	return encPlain, 0, append(dst, data...), nil
}

// isText reports whether the values of a physical type are strings.
func isText(dt arrow.DataType) bool { return coltype.LayoutOf(dt) == coltype.Bytes }

// encodeConst appends a constant chunk when all values are equal. v has no
// nulls.
func encodeConst(dst []byte, v *columnar.Vector) ([]byte, bool) {
	if v.Len == 0 {
		return dst, false
	}
	var one []byte
	if w := columnar.Width(v.Type); w > 0 {
		one = v.Data[:w]
		if string(v.Data[w:v.Len*w]) != string(v.Data[:(v.Len-1)*w]) { // each value against the next
			return dst, false
		}
	} else {
		if !isText(v.Type) {
			return dst, false
		}
		one = v.BytesAt(0)
		oneEntry := v.Dict != nil && v.Dict.Len == 1
		for i := 1; i < v.Len && !oneEntry; i++ {
			if string(v.BytesAt(i)) != string(one) {
				return dst, false
			}
		}
	}
	dst = append(dst, byte(encConst), 0)
	return append(dst, one...), true
}

// fillNulls replaces the unspecified values of null rows by a neighbour's, so
// they neither widen frames nor leak whatever the sender left there.
func fillNulls(v *columnar.Vector) *columnar.Vector {
	w := columnar.Width(v.Type)
	if w == 0 {
		return v // string builders leave null rows empty
	}
	c := *v
	c.Data = alloc.Uncleared[byte](v.Len * w)
	copy(c.Data, v.Data)
	first := firstValue(v)
	switch w {
	case 4:
		repeatInNulls(columnar.Values[uint32](&c), v.Valid, first)
	case 8:
		repeatInNulls(columnar.Values[uint64](&c), v.Valid, first)
	default:
		for i := range v.Len {
			if v.IsNull(i) {
				copy(c.Data[i*w:(i+1)*w], c.Data[max(i-1, first)*w:])
			}
		}
	}
	return &c
}

// firstValue returns the first row that is not null, or v.Len.
func firstValue(v *columnar.Vector) (row int) {
	for row < v.Len && v.IsNull(row) {
		row++
	}
	return row
}

// repeatInNulls gives each null row the value before it, or that of the first row that is not null.
func repeatInNulls[T uint32 | uint64](values []T, valid []byte, first int) {
	for at := 0; at < len(values); at += 64 {
		var word [8]byte
		copy(word[:], valid[at/8:])
		for nulls := ^binary.LittleEndian.Uint64(word[:]); nulls != 0; nulls &= nulls - 1 {
			if row := at + bits.TrailingZeros64(nulls); row < len(values) {
				values[row] = values[max(row-1, first)]
			}
		}
	}
}

// childEncoder appends a flat vector in a form that Decode reads.
type childEncoder func(dst []byte, v *columnar.Vector) ([]byte, error)

func (e *Encoder) appendUnblocked(dst []byte, v *columnar.Vector) ([]byte, error) {
	dst, _, err := e.Encode(dst, v)
	return dst, err
}

// encodeNested is encodeBody for lists and structs.
func encodeNested(dst []byte, v *columnar.Vector, encode childEncoder) (_ encoding, _ byte, _ []byte, err error) {
	switch coltype.LayoutOf(v.Type) {
	case coltype.List:
		dst, err = encodeList(dst, v, encode)
		return encList, 0, dst, err
	case coltype.Struct:
		for i := 0; i < len(v.Children) && err == nil; i++ {
			dst, err = appendChild(dst, v.Children[i], encode)
		}
		return encStruct, 0, dst, err
	}
	return 0, 0, nil, sqlstate.New(sqlstate.FeatureNotSupported, "segments cannot hold type %s", v.Type)
}

func encodeList(dst []byte, v *columnar.Vector, encode childEncoder) ([]byte, error) {
	lengths := make([]int32, v.Len)
	for i := range lengths {
		lengths[i] = v.Offsets[i+1] - v.Offsets[i]
	}
	dst = AppendPacked(dst, lengths)
	return appendChild(dst, v.Children[0].Slice(int(v.Offsets[0]), int(v.Offsets[v.Len])), encode)
}

// appendChild appends a nested chunk behind its row count and length.
func appendChild(dst []byte, v *columnar.Vector, encode childEncoder) ([]byte, error) {
	flat, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	at := len(dst)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(v.Len))
	dst = append(dst, 0, 0, 0, 0)
	if dst, err = encode(dst, flat); err != nil {
		return nil, err
	}
	binary.LittleEndian.PutUint32(dst[at+4:], uint32(len(dst)-at-8))
	return dst, nil
}

// Decode decodes a whole chunk of the physical type dt. The result does not alias
// src.
func Decode(dt arrow.DataType, rows int, src []byte) (*columnar.Vector, error) {
	if len(src) < 2 {
		return nil, fmt.Errorf("chunk of %d bytes", len(src))
	}
	if encoding(src[0]) == encBlocks {
		return decodeBlocks(dt, rows, src)
	}
	if encoding(src[0]) >= encCodes {
		v := &columnar.Vector{Type: dt, Len: rows}
		if err := decodeRows(v, rows, src, nil, 0); err != nil {
			return nil, err
		}
		return v, nil
	}
	enc, flags, src := encoding(src[0]), src[1], src[2:]
	if enc == encNull {
		return columnar.NewNull(dt, rows), nil
	}
	if enc == encConst {
		return decodeConst(dt, rows, src)
	}
	v := &columnar.Vector{Type: dt, Len: rows}
	if flags&flagHasNulls != 0 {
		n := columnar.BitmapBytes(rows)
		if len(src) < n {
			return nil, fmt.Errorf("validity of %d rows does not fit %d bytes", rows, len(src))
		}
		v.Valid = append([]byte(nil), src[:n]...)
		src = src[n:]
	}
	var err error
	switch enc {
	case encPlain:
		err = decodePlain(v, flags, src)
	case encPacked:
		err = decodePacked(v, src)
	case encDecimals:
		err = decodeDecimals(v, src)
	case encNumerics:
		err = decodeNumerics(v, src)
	case encDict:
		err = decodeDict(v, src)
	case encBytes:
		err = decodeBytes(v, src)
	case encTextBlocks:
		err = decodeTextBlocks(v, firstTextBlock, src)
	case encSizedTextBlocks:
		if len(src) < 4 {
			return nil, fmt.Errorf("text blocks of %d bytes", len(src))
		}
		err = decodeTextBlocks(v, int(binary.LittleEndian.Uint32(src)), src[4:])
	case encList:
		err = decodeList(v, src)
	case encStruct:
		err = decodeStruct(v, src)
	default:
		err = fmt.Errorf("unknown encoding %d", enc)
	}
	if err != nil {
		return nil, err
	}
	return v, nil
}

func decodeConst(dt arrow.DataType, rows int, src []byte) (*columnar.Vector, error) {
	if w := columnar.Width(dt); !isText(dt) && (w == 0 || len(src) != w) { // lists and structs are never constant
		if value := resizedConstant(dt, src); value != nil {
			return columnar.NewConst(dt, value, rows), nil
		}
		return nil, fmt.Errorf("constant of %d bytes for type %s", len(src), dt)
	}
	return columnar.NewConst(dt, append([]byte(nil), src...), rows), nil
}

func decodePlain(v *columnar.Vector, flags byte, src []byte) error {
	w := columnar.Width(v.Type)
	if w == 0 {
		return fmt.Errorf("plain values of type %s", v.Type)
	}
	if flags&flagCompressed != 0 {
		data, err := decompress(src)
		if err != nil {
			return err
		}
		src = data
	}
	if len(src) != v.Len*w {
		return fmt.Errorf("%d values of %d bytes in %d bytes", v.Len, w, len(src))
	}
	v.Data = alloc.Uncleared[byte](len(src))
	copy(v.Data, src)
	return nil
}

func decodePacked(v *columnar.Vector, src []byte) error {
	var err error
	switch packedLayout(v.Type) {
	case coltype.Bool:
		v.Data, err = unpackAll[uint8](v.Len, src)
	case coltype.Int16:
		v.Data, err = unpackAll[int16](v.Len, src)
	case coltype.Int32:
		v.Data, err = unpackAll[int32](v.Len, src)
	case coltype.Int64:
		v.Data, err = unpackAll[int64](v.Len, src)
		setWordOffsets(v)
	case coltype.Int128:
		v.Data, err = unpackAll[int64](v.Len, src)
		v.Data = longDecimals(v.Data)
	default:
		err = fmt.Errorf("packed values of type %s", v.Type)
	}
	return err
}

func unpackAll[T packable](rows int, src []byte) ([]byte, error) {
	out, rest, err := DecodePacked[T](rows, src)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes after packed integers", len(rest))
	}
	return columnar.Bytes(out), err
}

// DecodePacked reverses AppendPacked and also returns the rest of src. It allocates
// only if src is long enough for that many rows.
func DecodePacked[T packable](rows int, src []byte) ([]T, []byte, error) {
	if (rows+FrameRows-1)/FrameRows*9+packSlack > len(src) {
		return nil, nil, fmt.Errorf("%d packed integers do not fit %d bytes", rows, len(src))
	}
	out := alloc.Uncleared[T](rows)
	rest, err := unpack(out, src)
	return out, rest, err
}

func decodeList(v *columnar.Vector, src []byte) error {
	list, ok := v.Type.(*arrow.ListType)
	if !ok {
		return fmt.Errorf("list values of type %s", v.Type)
	}
	var err error
	v.Offsets, src, err = decodeOffsets(v.Len, src)
	if err != nil {
		return err
	}
	child, rest, err := takeChild(list.Elem(), int(v.Offsets[v.Len]), src)
	if err != nil {
		return err
	}
	if len(rest) > 0 {
		return fmt.Errorf("%d bytes after a list's elements", len(rest))
	}
	v.Children = []*columnar.Vector{child}
	return nil
}

func decodeStruct(v *columnar.Vector, src []byte) error {
	t, ok := v.Type.(*arrow.StructType)
	if !ok {
		return fmt.Errorf("struct values of type %s", v.Type)
	}
	for _, f := range t.Fields() {
		child, rest, err := takeChild(f.Type, v.Len, src)
		if err != nil {
			return err
		}
		v.Children, src = append(v.Children, child), rest
	}
	if len(src) > 0 {
		return fmt.Errorf("%d bytes after struct fields", len(src))
	}
	return nil
}

// takeChild decodes a nested chunk, which must have the given number of rows. The check bounds memory, because a few
// bytes can encode any number of values.
func takeChild(dt arrow.DataType, rows int, src []byte) (*columnar.Vector, []byte, error) {
	if len(src) < 8 {
		return nil, nil, fmt.Errorf("nested chunk header does not fit %d bytes", len(src))
	}
	has, size := binary.LittleEndian.Uint32(src), binary.LittleEndian.Uint32(src[4:])
	src = src[8:]
	if uint64(size) > uint64(len(src)) {
		return nil, nil, fmt.Errorf("nested chunk of %d bytes does not fit %d", size, len(src))
	}
	if uint64(has) != uint64(rows) {
		return nil, nil, fmt.Errorf("nested chunk has %d values instead of %d", has, rows)
	}
	v, err := Decode(dt, rows, src[:size])
	if err != nil {
		return nil, nil, err
	}
	// Consumers index the elements of nested vectors directly.
	if v, err = v.Flatten(); err != nil {
		return nil, nil, err
	}
	return v, src[size:], nil
}

// decodeOffsets turns packed lengths into rows+1 positions.
func decodeOffsets(rows int, src []byte) ([]int32, []byte, error) {
	if (rows+FrameRows-1)/FrameRows*9+packSlack > len(src) {
		return nil, nil, fmt.Errorf("%d lengths do not fit %d bytes", rows, len(src))
	}
	offsets := make([]int32, rows+1)
	rest, err := unpack(offsets[1:], src)
	if err != nil {
		return nil, nil, err
	}
	var total int64
	for i, n := range offsets[1:] {
		if total += int64(n); n < 0 || total > 1<<31-1 {
			return nil, nil, fmt.Errorf("lengths overflow at row %d", i)
		}
		offsets[i+1] = int32(total)
	}
	return offsets, rest, nil
}
