package eval

import (
	"math"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/planner"
)

// ConstVector returns a literal as a constant vector of n rows, in the physical
// type of the literal's type. It fails when the value is not of that type.
func ConstVector(l *planner.Literal, n int) (*columnar.Vector, error) {
	dt := catalog.PhysicalType(l.DataType)
	if l.Value == nil {
		return columnar.NewNull(dt, n), nil
	}
	if packed, ok := l.Value.([]byte); ok && coltype.IsNested(dt) {
		return datum.Unpack(dt, packed, n)
	}
	data, ok := literalBytes(l.Value, dt)
	if !ok {
		return nil, execerr.Internalf("the literal %v (%T) is not a value of type %s", l.Value, l.Value, catalog.TypeName(l.DataType))
	}
	return columnar.NewConst(dt, data, n), nil
}

func literalBytes(value any, dt arrow.DataType) ([]byte, bool) {
	switch x := value.(type) {
	case bool:
		return []byte{kernel.BoolToByte(x)}, dt.ID() == arrow.BOOL
	case int64:
		return intBytes(x, dt)
	case float64:
		switch dt.ID() {
		case arrow.FLOAT32:
			return columnar.Bytes([]float32{float32(x)}), true
		case arrow.FLOAT64:
			return columnar.Bytes([]float64{x}), true
		}
	case decimal128.Num:
		wide := i128.FromNum(x)
		switch dt.ID() {
		case arrow.DECIMAL64:
			short, ok := wide.Int64()
			return columnar.Bytes([]int64{short}), ok
		case arrow.DECIMAL128:
			return columnar.Bytes([]i128.Int{wide}), true
		}
	case string:
		return textBytes(x), coltype.IsUTF8(dt) || coltype.IsEnum(dt)
	case []byte:
		if dt.ID() == arrow.FIXED_SIZE_BINARY {
			return x, len(x) == columnar.Width(dt)
		}
		return x, dt.ID() == arrow.BINARY || coltype.IsNumeric(dt) || coltype.IsPacked(dt)
	case arrow.MonthDayNanoInterval:
		return columnar.Bytes([]arrow.MonthDayNanoInterval{x}), dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO
	}
	return nil, false
}

// textBytes returns the bytes of a text. It does not copy a long one, which a statement may use many times as a
// parameter. Nothing writes to a constant vector.
func textBytes(s string) []byte {
	const longText = 4 << 10
	if len(s) < longText {
		return []byte(s)
	}
	return unsafe.Slice(unsafe.StringData(s), len(s))
}

func intBytes(x int64, dt arrow.DataType) ([]byte, bool) {
	switch coltype.LayoutOf(dt) {
	case coltype.Int16:
		return columnar.Bytes([]int16{int16(x)}), x == int64(int16(x))
	case coltype.Int32:
		return columnar.Bytes([]int32{int32(x)}), x >= math.MinInt32 && x <= math.MaxInt32
	case coltype.Int64:
		return columnar.Bytes([]int64{x}), !arrow.IsDecimal(dt.ID())
	}
	return nil, false
}

// LiteralAt returns one value of a vector as a literal of its public type. The
// literal owns its memory.
func LiteralAt(v *columnar.Vector, row int) (*planner.Literal, error) {
	l := &planner.Literal{Value: datum.At(v, row), DataType: catalog.PublicType(v.Type)}
	if l.Value == nil && !v.IsNull(row) {
		return nil, execerr.Internalf("a value of %s has no literal form", v.Type)
	}
	return l, nil
}
