package segment

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/coltype"
	"skein/internal/base/wire"
)

// A sketch estimates how many different values a column has: a HyperLogLog of
// sketchSize registers, of which a segment stores those that are set.
//
//	kind       1 byte: none, some or all registers
//	some       count as 2 bytes, then 2 bytes of index and 1 of rank each
//	all        1 byte of rank each
//
// The column's frequent values follow a sketch that has registers (appendFrequent).
const (
	sketchBits = 10
	sketchSize = 1 << sketchBits

	// MinSketchRows is the size from which a segment has sketches. Smaller segments are
	// compacted soon.
	MinSketchRows = 64

	sketchNone = 0
	sketchSome = 1
	sketchAll  = 2
)

// Sketch is a HyperLogLog sketch of a column's values.
type Sketch [sketchSize]byte

// add counts a value by its hash.
func (s *Sketch) add(h uint64) {
	i := h >> (64 - sketchBits)
	rank := byte(bits.LeadingZeros64(h<<sketchBits|1<<(sketchBits-1)) + 1)
	if s[i] < rank {
		s[i] = rank
	}
}

// Merge adds the values of o to s.
func (s *Sketch) Merge(o *Sketch) {
	for i, r := range o {
		if s[i] < r {
			s[i] = r
		}
	}
}

// Covers reports whether merging o would leave s as it is.
func (s *Sketch) Covers(o *Sketch) bool {
	if s == o {
		return true
	}
	for i, r := range o {
		if s[i] < r {
			return false
		}
	}
	return true
}

// MarshalBinary returns the sketch as a segment stores it.
func (s *Sketch) MarshalBinary() ([]byte, error) { return s.append(nil), nil }

// UnmarshalBinary reads what MarshalBinary has returned.
func (s *Sketch) UnmarshalBinary(src []byte) error {
	r := wire.NewReader(src)
	read, err := readSketch(r)
	if err != nil {
		return err
	}
	*s = *cmp.Or(read, &Sketch{})
	return r.Done()
}

// Estimate returns the approximate number of distinct values.
func (s *Sketch) Estimate() uint64 {
	const alpha = 0.7213 / (1 + 1.079/sketchSize)
	sum, zeros := 0.0, 0
	for _, r := range s {
		sum += 1 / float64(uint64(1)<<min(r, 63))
		if r == 0 {
			zeros++
		}
	}
	estimate := alpha * sketchSize * sketchSize / sum
	if estimate <= 2.5*sketchSize && zeros > 0 {
		estimate = sketchSize * math.Log(sketchSize/float64(zeros))
	}
	return uint64(math.Round(estimate))
}

// mixWord spreads a number over 64 bits.
func mixWord(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15 // zero must not be its own hash
	x ^= x >> 32
	x *= 0xd6e8feb86659fd93
	x ^= x >> 32
	x *= 0xd6e8feb86659fd93
	return x ^ x>>32
}

// appendSketch appends the sketch of a vector's values, and those that the
// sampler finds to be frequent.
func appendSketch(dst []byte, v *columnar.Vector, frequent *sampler) []byte {
	var s Sketch
	if !s.addAll(v) {
		return append(dst, sketchNone)
	}
	return frequent.appendFrequent(s.append(dst), v)
}

func (s *Sketch) append(dst []byte) []byte {
	set := 0
	for _, r := range s {
		if r > 0 {
			set++
		}
	}
	if set*3+2 >= sketchSize {
		return append(append(dst, sketchAll), s[:]...)
	}
	dst = binary.LittleEndian.AppendUint16(append(dst, sketchSome), uint16(set))
	for i, r := range s {
		if r > 0 {
			dst = append(binary.LittleEndian.AppendUint16(dst, uint16(i)), r)
		}
	}
	return dst
}

// addAll returns false for types that have no sketch.
func (s *Sketch) addAll(v *columnar.Vector) bool {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		addWords(s, v, v.Data)
	case coltype.Int16:
		addWords(s, v, columnar.Values[int16](v))
	case coltype.Int32:
		addWords(s, v, columnar.Values[int32](v))
	case coltype.Float32:
		addWords(s, v, columnar.Values[uint32](v))
	case coltype.Int64:
		addWords(s, v, columnar.Values[int64](v))
	case coltype.Float64:
		addWords(s, v, columnar.Values[uint64](v))
	case coltype.Bytes:
		if v.Dict != nil {
			for _, row := range distinctRows(v) {
				s.add(xxhash.Sum64(v.BytesAt(int(row))))
			}
			break
		}
		for i := range v.Len {
			if !v.IsNull(i) {
				s.add(xxhash.Sum64(v.BytesAt(i)))
			}
		}
	case coltype.Int128, coltype.FixedBytes:
		w := columnar.Width(v.Type)
		for i := range v.Len {
			if !v.IsNull(i) {
				s.add(xxhash.Sum64(v.Data[i*w : (i+1)*w]))
			}
		}
	default:
		return false
	}
	return true
}

func addWords[T int16 | int32 | int64 | uint8 | uint32 | uint64](s *Sketch, v *columnar.Vector, values []T) {
	for i, x := range values[:v.Len] {
		if v.Valid == nil || v.Valid[i>>3]&(1<<(i&7)) != 0 {
			s.add(mixWord(uint64(x)))
		}
	}
}

// ReadSketches calls use with the sketch and the most common values of each column.
// The sketch is nil for a column that has none. The values' keys alias src.
func ReadSketches(src []byte, m *Meta, use func(column int, s *Sketch, frequent []FrequentValue)) error {
	r := wire.NewReader(src)
	for c := range m.Columns {
		s, err := readSketch(r)
		if err != nil {
			return err
		}
		var frequent []FrequentValue
		if s != nil && m.frequent {
			frequent = readFrequent(r, m.Rows)
		}
		if r.Err() != nil {
			return r.Err()
		}
		use(c, s, frequent)
	}
	return r.Done()
}

func readSketch(r *wire.Reader) (*Sketch, error) {
	s := &Sketch{}
	switch kind := r.Byte(); {
	case r.Err() != nil:
	case kind == sketchNone:
		return nil, nil
	case kind == sketchAll:
		copy(s[:], r.Take(sketchSize))
	case kind == sketchSome:
		n := binary.LittleEndian.Uint16(append(r.Take(2), 0, 0))
		for range n {
			if b := r.Take(3); b != nil {
				s[binary.LittleEndian.Uint16(b)%sketchSize] = b[2]
			}
		}
	default:
		return nil, fmt.Errorf("sketch of unknown kind %d", kind)
	}
	return s, r.Err()
}
