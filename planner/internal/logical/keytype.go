package logical

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// AsKeys converts the operands of an equality to join keys, in which equal values have the same representation. It
// reports false if there is no such form. Decimals of different scales get one type that holds all their values
// exactly, so the casts neither fail nor round.
func AsKeys(x, y Expr) (left, right Expr, ok bool) {
	if SameKeyType(x.Type(), y.Type()) {
		return x, y, true
	}
	common := exactDecimal(x.Type(), y.Type())
	if common == nil {
		return nil, nil, false
	}
	return keyOfType(x, common), keyOfType(y, common), true
}

// keyOfType casts a key only if necessary, because a cast hides that the table is partitioned by that column.
func keyOfType(e Expr, dt arrow.DataType) Expr {
	if SameKeyType(e.Type(), dt) {
		return e
	}
	return &Cast{Arg: e, DataType: dt}
}

// exactDecimal is the decimal type that holds every value of two others, nil if they
// are no decimals or would need too many digits.
func exactDecimal(a, b arrow.DataType) arrow.DataType {
	x, isDecimal := a.(*arrow.Decimal128Type)
	y, areDecimals := b.(*arrow.Decimal128Type)
	if !isDecimal || !areDecimals {
		return nil
	}
	scale := max(x.Scale, y.Scale)
	precision := max(x.Precision-x.Scale, y.Precision-y.Scale) + scale
	if precision > catalog.MaxDecimalPrecision {
		return nil
	}
	return &arrow.Decimal128Type{Precision: precision, Scale: scale}
}

// SameKeyType reports whether equal values of two types have the same representation and
// hash.
func SameKeyType(a, b arrow.DataType) bool {
	a, b = catalog.PhysicalType(a), catalog.PhysicalType(b)
	if a.ID() != b.ID() {
		return false
	}
	switch x := a.(type) {
	case *coltype.NumericType:
		return coltype.IsNumeric(b)
	case *arrow.Decimal64Type:
		return x.Scale == b.(*arrow.Decimal64Type).Scale
	case *arrow.Decimal128Type:
		return x.Scale == b.(*arrow.Decimal128Type).Scale
	}
	return arrow.TypeEqual(a, b)
}
