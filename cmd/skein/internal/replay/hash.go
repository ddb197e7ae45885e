package replay

import (
	"encoding/binary"
	"hash/maphash"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/sqlstate"
)

// hash identifies the values of a row.
type hash struct{ high, low uint64 }

// hasher has random seeds, so that nobody can write rows that collide, or look a guess up in a temporary file.
type hasher struct{ high, low maphash.Seed }

func newHasher() hasher { return hasher{maphash.MakeSeed(), maphash.MakeSeed()} }

// hashRows appends the hashes of the rows of a batch.
func (h hasher) hashRows(hashes []hash, b batch) ([]hash, error) {
	encoders := make([]encoder, len(b.columns))
	for i, c := range b.columns {
		encode, err := encoderOf(c.Array)
		if err != nil {
			return nil, err
		}
		encoders[i] = encode
		if c.constant != nil {
			value := encode(nil, 0)
			encoders[i] = func(dst []byte, _ int) []byte { return append(dst, value...) }
		}
	}
	encode := concatenated(encoders)
	var row []byte
	for i := range b.rows {
		row = encode(row[:0], i)
		hashes = append(hashes, hash{maphash.Bytes(h.high, row), maphash.Bytes(h.low, row)})
	}
	return hashes, nil
}

// encoder appends a value of an array, in a form that is no prefix of another value's.
// It tells apart what only SQL calls equal, such as 0 and -0, or 1 day and 24 hours.
type encoder func(dst []byte, row int) []byte

func concatenated(parts []encoder) encoder {
	return func(dst []byte, row int) []byte {
		for _, part := range parts {
			dst = part(dst, row)
		}
		return dst
	}
}

// encoderOf ignores whatever lies in the slot of a NULL.
func encoderOf(a arrow.Array) (encoder, error) {
	if a.NullN() == a.Len() {
		return func(dst []byte, _ int) []byte { return append(dst, 0) }, nil
	}
	value, err := valueEncoder(a)
	nulls := a.NullN() > 0
	return func(dst []byte, row int) []byte {
		if nulls && a.IsNull(row) {
			return append(dst, 0)
		}
		return value(append(dst, 1), row)
	}, err
}

func valueEncoder(a arrow.Array) (_ encoder, err error) {
	switch a := a.(type) {
	case *array.Boolean:
		return func(dst []byte, row int) []byte {
			if a.Value(row) {
				return append(dst, 1)
			}
			return append(dst, 0)
		}, nil
	case *array.Float32:
		return func(dst []byte, row int) []byte { return appendFloat(dst, float64(a.Value(row))) }, nil
	case *array.Float64:
		return func(dst []byte, row int) []byte { return appendFloat(dst, a.Value(row)) }, nil
	case *array.String:
		return func(dst []byte, row int) []byte { return appendSized(dst, a.Value(row)) }, nil
	case *array.Binary:
		return func(dst []byte, row int) []byte { return appendSized(dst, a.Value(row)) }, nil
	case *array.List:
		element, err := encoderOf(a.ListValues())
		return func(dst []byte, row int) []byte {
			from, to := a.ValueOffsets(row)
			dst = binary.AppendUvarint(dst, uint64(to-from))
			for i := from; i < to; i++ {
				dst = element(dst, int(i))
			}
			return dst
		}, err
	case *array.Struct:
		fields := make([]encoder, a.NumField())
		for i := 0; i < len(fields) && err == nil; i++ {
			fields[i], err = encoderOf(a.Field(i))
		}
		return concatenated(fields), err
	}
	fixed, ok := a.DataType().(arrow.FixedWidthDataType)
	if !ok || fixed.ID() == arrow.DICTIONARY {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "changes with values of type %s cannot be replayed", a.DataType()).WithHint("Use a newer release.")
	}
	width := fixed.BitWidth() / 8
	values := a.Data().Buffers()[1].Bytes()[a.Data().Offset()*width:]
	return func(dst []byte, row int) []byte { return append(dst, values[row*width:][:width]...) }, nil
}

// appendFloat gives all NaNs one form. The NaN of a column's default is computed anew, and its bits depend on the processor.
func appendFloat(dst []byte, x float64) []byte {
	if math.IsNaN(x) {
		x = math.NaN()
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(x))
}

func appendSized[T string | []byte](dst []byte, value T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

// bloom is a blocked Bloom filter.
type bloom []uint64

func (f bloom) add(h hash) { f[h.high%uint64(len(f))] |= bloomBits(h) }

func (f bloom) mayHave(h hash) bool { return bloomBits(h)&^f[h.high%uint64(len(f))] == 0 }

func bloomBits(h hash) uint64 { return 1<<(h.low&63) | 1<<(h.low>>6&63) | 1<<(h.low>>12&63) }
