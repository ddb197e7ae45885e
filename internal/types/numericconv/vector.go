package numericconv

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// TrimmedType returns the type from with numerics in place of the decimals that stand for the plain numerics of the type to.
// Clients get such decimals for those columns, so their trailing zeros mean nothing.
func TrimmedType(from, to arrow.DataType) arrow.DataType {
	if t, ok := to.(*coltype.NumericType); ok && t.Precision == 0 && fixednumeric.Trims(from) {
		return to
	}
	partners, ok := coltype.PairParts(from, to)
	if !ok || !coltype.HasNumeric(to) {
		return from
	}
	parts := coltype.Parts(to)
	return coltype.MapParts(from, func(i int, part arrow.DataType) arrow.DataType { return TrimmedType(part, parts[partners[i]]) })
}

// Trim converts a vector to its TrimmedType.
func Trim(v *columnar.Vector, trimmed arrow.DataType) (*columnar.Vector, error) {
	return mapLeaves(v, trimmed, func(v *columnar.Vector, to arrow.DataType) (*columnar.Vector, error) {
		if coltype.IsNumeric(v.Type) {
			return v, nil
		}
		return fixednumeric.ToNumerics(v, to), nil
	})
}

// TextType returns dt with text in place of each numeric.
func TextType(dt arrow.DataType) arrow.DataType {
	return coltype.MapNumerics(dt, func(*coltype.NumericType) arrow.DataType { return catalog.Text })
}

// Text converts a vector to its TextType.
func Text(v *columnar.Vector) (*columnar.Vector, error) {
	return mapLeaves(v, TextType(v.Type), func(v *columnar.Vector, to arrow.DataType) (*columnar.Vector, error) {
		return encoded(v, to, numeric.Value.AppendText)
	})
}

// Pad gives each numeric at least the places of its Fixed type in dt.
func Pad(v *columnar.Vector, dt arrow.DataType) (*columnar.Vector, error) {
	return mapLeaves(v, dt, func(v *columnar.Vector, to arrow.DataType) (*columnar.Vector, error) {
		fixed, ok := coltype.FixedType(to).(arrow.DecimalType)
		if !ok || fixed.GetScale() == 0 {
			return v, nil
		}
		zero := numeric.FromInt64(0, int(fixed.GetScale()))
		return encoded(v, to, func(x numeric.Value, dst []byte) []byte { return x.Trim().Plus(zero).Append(dst) })
	})
}

type leafConversion func(v *columnar.Vector, to arrow.DataType) (*columnar.Vector, error)

// mapLeaves converts the parts of v that are numerics, or that are so in a type of the same structure.
func mapLeaves(v *columnar.Vector, to arrow.DataType, convert leafConversion) (_ *columnar.Vector, err error) {
	if !coltype.HasNumeric(v.Type) && !coltype.HasNumeric(to) {
		return v, nil
	}
	if v, err = v.Flatten(); err != nil {
		return nil, err
	}
	if !coltype.IsNested(to) {
		return convert(v, to)
	}
	out := *v
	out.Type, out.Children = to, make([]*columnar.Vector, len(v.Children))
	for i, part := range coltype.Parts(to) {
		out.Children[i], err = mapLeaves(v.Children[i], part, convert)
		if err != nil {
			return nil, err
		}
	}
	return &out, nil
}

// encoded returns the numerics of v in another encoding.
func encoded(v *columnar.Vector, to arrow.DataType, encode func(x numeric.Value, dst []byte) []byte) (*columnar.Vector, error) {
	b, err := columnar.NewBuilder(to)
	if err != nil {
		return nil, err
	}
	var value []byte
	for row := range v.Len {
		if v.IsNull(row) {
			b.AppendNull()
			continue
		}
		value = encode(numericvec.At(v, row), value[:0])
		if err := b.AppendBytes(value); err != nil {
			return nil, err
		}
	}
	return b.Finish(), nil
}
