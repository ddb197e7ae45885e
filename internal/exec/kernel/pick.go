package kernel

import (
	"slices"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// MergePicks builds the result whose row i is row i of vectors[pick[i]], NULL
// where pick is negative. Vectors have the result's type.
func MergePicks(f *Frame, vectors []*columnar.Vector, pick []int32) error {
	f.Out.Valid = nil
	if mayPickNull(vectors, pick) {
		valid := f.WritableValid()
		for i, p := range pick {
			if p < 0 || vectors[p].IsNull(i) {
				columnar.ClearBit(valid, i)
			}
		}
	}
	switch w := columnar.Width(f.Out.Type); {
	case w == 1:
		mergeFixed[uint8](f, vectors, pick)
	case w == 2:
		mergeFixed[uint16](f, vectors, pick)
	case w == 4:
		mergeFixed[uint32](f, vectors, pick)
	case w == 8:
		mergeFixed[uint64](f, vectors, pick)
	case w == 16:
		mergeFixed[i128.Int](f, vectors, pick)
	case coltype.LayoutOf(f.Out.Type) == coltype.Bytes:
		f.Sel = nil
		if err := f.Text(func(dst []byte, i int) ([]byte, error) {
			return append(dst, vectors[pick[i]].BytesAt(i)...), nil
		}); err != nil {
			return err
		}
	default:
		return f.Build(func(b *columnar.Builder, i int) error { return b.AppendRow(vectors[pick[i]], i) })
	}
	return nil
}

// mayPickNull reports whether some row may be NULL.
func mayPickNull(vectors []*columnar.Vector, pick []int32) bool {
	for _, v := range vectors {
		if v.Valid != nil {
			return true
		}
	}
	low := int32(0)
	for _, p := range pick {
		low = min(low, p)
	}
	return low < 0
}

func mergeFixed[T any](f *Frame, vectors []*columnar.Vector, pick []int32) {
	out := FixedOut[T](f)
	sources := make([][]T, len(vectors))
	masks := make([]int, len(vectors))
	for k, v := range vectors {
		sources[k], masks[k] = columnar.Values[T](v), RowMask(v)
	}
	var zero T
	for i, p := range pick {
		if p < 0 {
			out[i] = zero
			continue
		}
		out[i] = sources[p][i&masks[p]]
	}
}

// Scatter builds a fixed-width result that takes rows[ends[k-1]:ends[k]] from vectors[k]. It takes
// the other rows from rest. If rest is nil, they are unspecified.
func Scatter(f *Frame, vectors []*columnar.Vector, rows []int32, ends []int, rest *columnar.Vector) {
	f.Out.Valid = nil
	var valid []byte
	if rest != nil && vec.MayHaveNulls(rest) || slices.ContainsFunc(vectors, vec.MayHaveNulls) {
		switch valid = f.WritableValid(); {
		case rest == nil || vec.AllNull(rest):
			clear(valid)
		case !rest.Const:
			copy(valid, rest.Valid)
		}
	}
	f.Scratch.data = ScratchBytes(f.Scratch.data, f.N*columnar.Width(f.Out.Type))
	f.Out.Data = f.Scratch.data
	switch {
	case rest == nil || vec.AllNull(rest):
	case rest.Const:
		Repeat(f.Out.Data, copy(f.Out.Data, rest.Data[:columnar.Width(f.Out.Type)]))
	default:
		copy(f.Out.Data, rest.Data)
	}
	from := 0
	for k, v := range vectors {
		own := rows[from:ends[k]]
		if from = ends[k]; vec.AllNull(v) {
			for _, row := range own {
				columnar.ClearBit(valid, int(row))
			}
			continue
		}
		switch columnar.Width(f.Out.Type) {
		case 1:
			scatter[uint8](f.Out, v, own)
		case 2:
			scatter[uint16](f.Out, v, own)
		case 4:
			scatter[uint32](f.Out, v, own)
		case 8:
			scatter[uint64](f.Out, v, own)
		default:
			scatter[i128.Int](f.Out, v, own)
		}
		switch {
		case valid == nil:
		case v.Valid == nil || v.Const:
			for _, row := range own {
				valid[row>>3] |= 1 << (row & 7)
			}
		default:
			for _, row := range own {
				valid[row>>3] ^= (valid[row>>3] ^ v.Valid[row>>3]) & (1 << (row & 7))
			}
		}
	}
}

func scatter[T any](to, from *columnar.Vector, rows []int32) {
	out, values, mask := columnar.Values[T](to), columnar.Values[T](from), int32(RowMask(from))
	for _, row := range rows {
		out[row] = values[row&mask]
	}
}
