package routine

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/internal/types/pgtypes"
	"skein/planner"
)

// value is the value of a variable or an expression. A row may be kept as its fields, and Value then means nothing.
// A value is immutable.
type value struct {
	planner.Literal
	fields []planner.Literal
}

func valueOf(v any, dt arrow.DataType) value {
	return value{Literal: planner.Literal{Value: v, DataType: dt}}
}

func textValue(text string) value { return valueOf(text, catalog.Text) }

func rowValue(dt arrow.DataType, fields []planner.Literal) value {
	return value{planner.Literal{DataType: dt}, fields}
}

// nullFields returns the fields of a row in which all are NULL.
func nullFields(dt arrow.DataType) (fields []planner.Literal) {
	for _, part := range coltype.Parts(dt) {
		fields = append(fields, planner.Literal{DataType: part})
	}
	return fields
}

func (v value) isNull() bool { return v.Value == nil && v.fields == nil }

func (v value) isRow() bool { return v.DataType.ID() == arrow.STRUCT }

// literal returns the value as a new constant.
func (v value) literal() (*planner.Literal, error) {
	if v.fields == nil {
		return new(v.Literal), nil
	}
	packed, err := v.pack(nil)
	return &planner.Literal{Value: packed, DataType: v.DataType}, err
}

// pack appends the form that the value has within a list or a struct.
func (v value) pack(dst []byte) (_ []byte, err error) {
	if number, ok := v.Value.(decimal128.Num); ok { // Only a decimal that stands alone has a shorter physical type.
		return datum.Pack(dst, columnar.NewConst(v.DataType, columnar.Bytes([]decimal128.Num{number}), 1), 0), nil
	}
	if v.fields == nil {
		vector, err := exec.ConstVector(&v.Literal, 1)
		if err != nil {
			return nil, err
		}
		return datum.Pack(dst, vector, 0), nil
	}
	dst = append(dst, datum.PackedRow(len(v.fields), nil)...)
	for i := 0; i < len(v.fields) && err == nil; i++ {
		dst, err = value{Literal: v.fields[i]}.pack(dst)
	}
	return dst, err
}

// parts returns the fields of a row. Those of a NULL row are NULL. The caller must not modify them.
func (v value) parts() ([]planner.Literal, error) {
	if v.fields != nil {
		return v.fields, nil
	}
	fields := nullFields(v.DataType)
	if v.Value == nil {
		return fields, nil
	}
	vector, err := exec.ConstVector(&v.Literal, 1)
	if err != nil {
		return nil, err
	}
	for i := range fields {
		fields[i].Value = datum.At(vector.Children[i], 0)
	}
	return fields, nil
}

// fieldIndex returns the position of the first field with a name, or -1.
func (v value) fieldIndex(name string) int {
	row := v.DataType.(*arrow.StructType)
	for i := range row.NumFields() {
		if row.Field(i).Name == name {
			return i
		}
	}
	return -1
}

// size estimates the memory that the value refers to.
func (v value) size() (bytes int64) {
	switch x := v.Value.(type) {
	case string:
		return int64(len(x))
	case []byte:
		return int64(len(x))
	}
	for _, field := range v.fields {
		bytes += cellBytes + value{Literal: field}.size()
	}
	return bytes
}

// rowAt returns the values of a batch's row.
func rowAt(b *columnar.Batch, i int, dt *arrow.StructType) []planner.Literal {
	if b.Sel != nil {
		i = int(b.Sel[i])
	}
	fields := make([]planner.Literal, dt.NumFields())
	for k := range fields {
		fields[k] = planner.Literal{Value: datum.At(b.Cols[k], i), DataType: dt.Field(k).Type}
	}
	return fields
}

// sameType also tells apart the types that differ only in PostgreSQL, such as text and varchar.
func sameType(a, b arrow.DataType) bool {
	if a == b {
		return true
	}
	if !arrow.TypeEqual(a, b) || pgtypes.OIDOf(a) != pgtypes.OIDOf(b) || pgtypes.IsCharacter(a) {
		return false
	}
	return slices.EqualFunc(coltype.Parts(a), coltype.Parts(b), sameType)
}

// sameKind reports whether two types are equal apart from their modifiers. All character types count as one.
func sameKind(a, b arrow.DataType) bool {
	a, listed := coltype.Leaf(pgtypes.Plain(a))
	b, otherListed := coltype.Leaf(pgtypes.Plain(b))
	isExact := func(dt arrow.DataType) bool { return arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt) }
	x, xIsTime := a.(*arrow.TimestampType)
	y, yIsTime := b.(*arrow.TimestampType)
	switch {
	case (listed > 0) != (otherListed > 0):
		return false
	case xIsTime && yIsTime:
		return x.TimeZone == y.TimeZone
	case a.ID() == arrow.STRUCT && b.ID() == arrow.STRUCT:
		return slices.EqualFunc(coltype.Parts(a), coltype.Parts(b), sameKind)
	}
	return arrow.TypeEqual(a, b) || isExact(a) && isExact(b)
}
