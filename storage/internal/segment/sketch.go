package segment

import (
	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/hll"
	"skein/internal/base/simd"
	"skein/internal/base/wire"
	"skein/internal/types/coltype"
)

// MinSketchRows is the size from which a segment has sketches. Smaller segments are
// compacted soon.
const MinSketchRows = 64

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
// sampler finds to be frequent. values has the same distinct values as v.
func appendSketch(dst []byte, v, values *columnar.Vector, frequent *sampler) []byte {
	var s hll.Builder
	if !addAll(&s, values) {
		return append(dst, hll.None)
	}
	return frequent.appendFrequent(s.Sketch().Append(dst), v)
}

// addAll returns false for types that have no sketch.
func addAll(s *hll.Builder, v *columnar.Vector) bool {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		addIntegers(s, v, v.Data)
	case coltype.Int16:
		addIntegers(s, v, columnar.Values[int16](v))
	case coltype.Int32:
		addIntegers(s, v, columnar.Values[int32](v))
	case coltype.Float32:
		addWords(s, v, columnar.Values[uint32](v))
	case coltype.Int64:
		addIntegers(s, v, columnar.Values[int64](v))
	case coltype.Float64:
		addWords(s, v, columnar.Values[uint64](v))
	case coltype.Bytes:
		hash := bytesHash(v.Type)
		if v.Dict != nil {
			for _, row := range distinctRows(v) {
				s.Add(hash(v.BytesAt(int(row))))
			}
			break
		}
		if !coltype.IsNumeric(v.Type) {
			addStrings(s, v)
			break
		}
		for i := range v.Len {
			if !v.IsNull(i) {
				s.Add(hash(v.BytesAt(i)))
			}
		}
	case coltype.Int128, coltype.FixedBytes:
		w := columnar.Width(v.Type)
		for i := range v.Len {
			if !v.IsNull(i) {
				s.Add(xxhash.Sum64(v.Data[i*w : (i+1)*w]))
			}
		}
	default:
		return false
	}
	return true
}

// addIntegers is addWords, but hashes each value once if their range is small.
func addIntegers[T uint8 | int16 | int32 | int64](s *hll.Builder, v *columnar.Vector, values []T) {
	const firstRows = 1024 // They show most wide ranges.
	values = values[:v.Len]
	narrow := func(low, high T) bool { return uint64(high)-uint64(low) < uint64(len(values)/4) }
	if v.Valid != nil || v.Len == 0 || !narrow(simd.MinMax(values[:min(len(values), firstRows)])) {
		addWords(s, v, values)
		return
	}
	low, high := simd.MinMax(values)
	switch {
	case !narrow(low, high):
		addWords(s, v, values)
		return
	case uint64(high)-uint64(low) <= 1: // Flags have no value between their bounds.
		s.Add(mixWord(uint64(low)))
		s.Add(mixWord(uint64(high)))
		return
	}
	seen := make([]bool, uint64(high)-uint64(low)+1)
	for _, x := range values {
		seen[uint64(x)-uint64(low)] = true
	}
	for i, occurs := range seen {
		if occurs {
			s.Add(mixWord(uint64(low) + uint64(i)))
		}
	}
}

func addWords[T int16 | int32 | int64 | uint8 | uint32 | uint64](s *hll.Builder, v *columnar.Vector, values []T) {
	if v.Valid == nil {
		for _, x := range values[:v.Len] {
			s.Add(mixWord(uint64(x)))
		}
		return
	}
	for i, x := range values[:v.Len] {
		if v.Valid[i>>3]&(1<<(i&7)) != 0 {
			s.Add(mixWord(uint64(x)))
		}
	}
}

// ReadSketches calls use with the sketch and the most common values of each column.
// The sketch is nil for a column that has none. The values' keys alias src.
func ReadSketches(src []byte, m *Meta, use func(column int, s *hll.Sketch, frequent []FrequentValue)) error {
	r := wire.NewReader(src)
	for c := range m.Columns {
		s, err := hll.Read(r)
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
