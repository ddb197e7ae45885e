package parquetread

import (
	"encoding/binary"
	"errors"

	"skein/columnar"
	"skein/sqlstate"
)

// The encodings.
const (
	encodingPlain           = 0
	encodingPlainDictionary = 2
	encodingRLE             = 3
	encodingDelta           = 5
	encodingDeltaLength     = 6
	encodingDeltaBytes      = 7
	encodingDictionary      = 8
	encodingStreamSplit     = 9
)

// decoder reads the values of a page that has no dictionary codes.
type decoder interface {
	// read appends n stored values to Data, and to Offsets if they vary in length.
	// A boolean takes a byte. The caller counts Len.
	read(dst *columnar.Vector, n int) error
}

// newDecoder returns a decoder for at most count values, and the bytes to expect for
// each. If an encoding can expand without limit, that size is an upper bound.
func newDecoder(l *leaf, encoding int, data []byte, count int) (_ decoder, size int, err error) {
	physical := l.element.physical
	switch {
	case encoding == encodingPlain && physical == typeBoolean:
		return &booleans{hybrid[uint8]{width: 1, left: 8 * len(data), packed: data}}, 1, nil
	case encoding == encodingRLE && physical == typeBoolean:
		data, _, err = cutPrefixed(data)
		return &booleans{hybrid[uint8]{width: 1, data: data}}, 1, err
	case encoding == encodingPlain && physical == typeByteArray:
		return &plainBytes{data}, len(data) / max(count, 1), nil
	case encoding == encodingPlain:
		return &plainFixed{data, l.width}, l.width, nil
	case encoding == encodingStreamSplit && l.width > 1 || encoding == encodingStreamSplit && physical == typeFixedBytes:
		if len(data)%l.width != 0 {
			return nil, 0, errTruncated
		}
		return &streamSplit{data: data, width: l.width}, l.width, nil
	case encoding == encodingDelta && (physical == typeInt32 || physical == typeInt64):
		numbers, err := newDelta(data, count)
		return &deltaIntegers{numbers: numbers, width: l.width}, l.width, err
	case encoding == encodingDeltaLength && physical == typeByteArray,
		encoding == encodingDeltaBytes && (physical == typeByteArray || physical == typeFixedBytes):
		return newDeltaBytes(data, count, l.width, encoding == encodingDeltaBytes)
	}
	return nil, 0, sqlstate.New(sqlstate.FeatureNotSupported, "encoding %d is not supported for the column's type", encoding).
		WithHint("Write the file with the PLAIN or the dictionary encoding.")
}

// cutPrefixed splits off data that a 32-bit length precedes.
func cutPrefixed(data []byte) (value, rest []byte, err error) {
	if len(data) < 4 || int(binary.LittleEndian.Uint32(data)) > len(data)-4 {
		return nil, nil, errTruncated
	}
	end := 4 + int(binary.LittleEndian.Uint32(data))
	return data[4:end], data[end:], nil
}

type booleans struct{ bits hybrid[uint8] }

func (d *booleans) read(dst *columnar.Vector, n int) error {
	dst.Data = grow(dst.Data, n)
	out := dst.Data[len(dst.Data)-n:]
	err := d.bits.read(out)
	for i := range out {
		out[i] &= 1
	}
	return err
}

type plainFixed struct {
	data  []byte
	width int
}

func (d *plainFixed) read(dst *columnar.Vector, n int) error {
	if n*d.width > len(d.data) {
		return errTruncated
	}
	dst.Data, d.data = append(dst.Data, d.data[:n*d.width]...), d.data[n*d.width:]
	return nil
}

type plainBytes struct{ data []byte }

func (d *plainBytes) read(dst *columnar.Vector, n int) error {
	if 4*n > len(d.data) {
		return errTruncated
	}
	dst.Offsets = grow(dst.Offsets, n)
	data, out, ends := d.data, dst.Data, dst.Offsets[len(dst.Offsets)-n:]
	for i := range ends {
		if len(data) < 4 {
			return errTruncated
		}
		end := 4 + int(binary.LittleEndian.Uint32(data))
		if end > len(data) {
			return errTruncated
		}
		out, data = append(out, data[4:end]...), data[end:]
		ends[i] = int32(len(out))
	}
	d.data, dst.Data = data, out
	return nil
}

// streamSplit decodes BYTE_STREAM_SPLIT, which stores byte 0 of all values, then byte 1, and so on.
type streamSplit struct {
	data        []byte
	width, next int
}

func (d *streamSplit) read(dst *columnar.Vector, n int) error {
	count := len(d.data) / d.width
	if d.next+n > count {
		return errTruncated
	}
	dst.Data = grow(dst.Data, n*d.width)
	out := dst.Data[len(dst.Data)-n*d.width:]
	for b := range d.width {
		for i, x := range d.data[b*count+d.next:][:n] {
			out[i*d.width+b] = x
		}
	}
	d.next += n
	return nil
}

type deltaIntegers struct {
	numbers delta
	width   int
	buffer  []int64
}

func (d *deltaIntegers) read(dst *columnar.Vector, n int) error {
	d.buffer = grow(d.buffer[:0], n)
	if err := d.numbers.read(d.buffer); err != nil {
		return err
	}
	if d.width == 8 {
		dst.Data = append(dst.Data, columnar.Bytes(d.buffer)...)
		return nil
	}
	for _, x := range d.buffer {
		dst.Data = binary.LittleEndian.AppendUint32(dst.Data, uint32(x))
	}
	return nil
}

// deltaBytes decodes DELTA_BYTE_ARRAY, in which a value starts with a prefix of the value
// before it, and DELTA_LENGTH_BYTE_ARRAY, which has no prefixes.
type deltaBytes struct {
	prefixes, suffixes delta
	hasPrefixes        bool
	data, previous     []byte
	width              int // 0 if the lengths vary
	buffer             []int64
}

func newDeltaBytes(data []byte, count, width int, hasPrefixes bool) (_ decoder, size int, err error) {
	d := &deltaBytes{width: width, hasPrefixes: hasPrefixes, data: data}
	streams := []*delta{&d.prefixes, &d.suffixes}
	if !hasPrefixes {
		streams = streams[1:]
	}
	for _, lengths := range streams {
		*lengths, err = newDelta(d.data, count)
		if err != nil {
			return nil, 0, err
		}
		var longest int
		longest, d.data, err = lengths.scanLengths()
		if err != nil {
			return nil, 0, err
		}
		size += longest
	}
	return d, size, nil
}

func (d *deltaBytes) read(dst *columnar.Vector, n int) error {
	d.buffer = grow(d.buffer[:0], 2*n)
	prefixes, suffixes := d.buffer[:n], d.buffer[n:]
	if err := d.suffixes.read(suffixes); err != nil {
		return err
	}
	if clear(prefixes); d.hasPrefixes {
		if err := d.prefixes.read(prefixes); err != nil {
			return err
		}
	}
	previous := d.previous
	for i := range n {
		prefix, suffix := int(uint32(prefixes[i])), int(uint32(suffixes[i]))
		if prefix > len(previous) || suffix > len(d.data) || d.width > 0 && prefix+suffix != d.width {
			return errors.New("a value has an invalid length")
		}
		start := len(dst.Data)
		dst.Data = append(append(dst.Data, previous[:prefix]...), d.data[:suffix]...)
		previous, d.data = dst.Data[start:], d.data[suffix:]
		if d.width == 0 {
			dst.Offsets = append(dst.Offsets, int32(len(dst.Data)))
		}
	}
	d.previous = append(d.previous[:0], previous...)
	return nil
}
