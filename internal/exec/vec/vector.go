package vec

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
)

// PhysicalSchema converts the public SQL types of a schema to physical types.
func PhysicalSchema(s *arrow.Schema) *arrow.Schema {
	fields := s.Fields()
	for i := range fields {
		fields[i].Type = catalog.PhysicalType(fields[i].Type)
	}
	return arrow.NewSchema(fields, nil)
}

// AllNull reports whether v is a NULL constant or has an empty dictionary. It does not
// scan the values.
func AllNull(v *columnar.Vector) bool {
	if v.Const {
		return v.IsNull(0)
	}
	return v.Dict != nil && v.Dict.Len == 0
}

// FixedOutput prepares out for n values without nulls.
func FixedOutput(out *columnar.Vector, n int) *columnar.Vector {
	out.Len, out.Valid, out.Const = n, nil, false
	out.Data = mem.ReuseBytes(out.Data, n*columnar.Width(out.Type))
	return out
}

// SetNull marks value i of out null.
func SetNull(out *columnar.Vector, i int) {
	if out.Valid == nil {
		out.Valid = make([]byte, (out.Len+7)/8)
		FillBits(out.Valid, 0, out.Len)
	}
	out.Valid[i>>3] &^= 1 << (i & 7)
}

// Word128 is an opaque 16-byte value.
type Word128 [2]uint64

// ForSchema returns one empty vector per column of a physical schema.
func ForSchema(schema *arrow.Schema) []*columnar.Vector {
	out := make([]*columnar.Vector, schema.NumFields())
	for i, f := range schema.Fields() {
		out[i] = &columnar.Vector{Type: f.Type}
	}
	return out
}

// SupportedWidth reports whether the engine can store and compare values of w bytes.
func SupportedWidth(w int) bool {
	return w == 1 || w == 2 || w == 4 || w == 8 || w == 16
}

// ChildVectors returns n child vectors, reusing those in have.
func ChildVectors(have []*columnar.Vector, n int) []*columnar.Vector {
	for len(have) < n {
		have = append(have, &columnar.Vector{})
	}
	return have[:n]
}

// MayHaveNulls reports whether any row of v is NULL, selected or not.
func MayHaveNulls(v *columnar.Vector) bool {
	return v.Valid != nil && (v.Len == 0 || v.NullCount() > 0)
}
