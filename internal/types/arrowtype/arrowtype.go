// Package arrowtype maps the Arrow types of clients and files to SQL types.
package arrowtype

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
)

// SQL returns the SQL type that holds every value of an Arrow type: the type
// itself where it is one, else the narrowest that loses nothing.
func SQL(dt arrow.DataType) (arrow.DataType, error) { return WithNumerics(dt, false) }

// WithNumerics is SQL, except that wide decimals are numerics if numerics is set.
func WithNumerics(dt arrow.DataType, numerics bool) (arrow.DataType, error) {
	if numerics && numericconv.IsWide(dt) {
		return coltype.Numeric, nil
	}
	switch t := dt.(type) {
	case *arrow.DictionaryType:
		return WithNumerics(t.ValueType, numerics)
	case *arrow.RunEndEncodedType:
		return WithNumerics(t.Encoded(), numerics)
	case arrow.ExtensionType:
		if t.ExtensionName() == "arrow.uuid" {
			return catalog.UUID, nil
		}
		return WithNumerics(t.StorageType(), numerics)
	case *arrow.Decimal32Type:
		return catalog.Decimal(int(t.Precision), int(t.Scale)), nil
	case *arrow.Decimal64Type:
		return catalog.Decimal(int(t.Precision), int(t.Scale)), nil
	case *arrow.Decimal128Type:
		if t.Scale < 0 || t.Scale > t.Precision {
			return nil, fmt.Errorf("arrow type %s has a scale that DECIMAL cannot have", dt)
		}
		return t, nil
	case *arrow.Decimal256Type: // values of more than 38 digits fail one by one
		precision := min(t.Precision, catalog.MaxDecimalPrecision)
		if t.Scale < 0 || t.Scale > precision {
			return nil, fmt.Errorf("arrow type %s has a scale that DECIMAL cannot have", dt)
		}
		return catalog.Decimal(int(precision), int(t.Scale)), nil
	case *arrow.TimestampType:
		tz := ""
		if t.TimeZone != "" {
			tz = "UTC"
		}
		return &arrow.TimestampType{Unit: t.Unit, TimeZone: tz}, nil
	case *arrow.FixedSizeBinaryType:
		if t.ByteWidth == 16 {
			return catalog.UUID, nil
		}
		return catalog.Bytea, nil
	case arrow.ListLikeType: // a map is a list of its entries
		elem, err := WithNumerics(t.Elem(), numerics)
		if err != nil {
			return nil, err
		}
		return arrow.ListOf(elem), nil
	case *arrow.StructType:
		return sqlStructOf(t, numerics)
	}
	switch dt.ID() {
	case arrow.BOOL:
		return catalog.Boolean, nil
	case arrow.INT8, arrow.UINT8, arrow.INT16:
		return catalog.SmallInt, nil
	case arrow.UINT16, arrow.INT32:
		return catalog.Integer, nil
	case arrow.UINT32, arrow.INT64:
		return catalog.BigInt, nil
	case arrow.UINT64:
		return catalog.Decimal(20, 0), nil
	case arrow.FLOAT16, arrow.FLOAT32:
		return catalog.Real, nil
	case arrow.FLOAT64:
		return catalog.Double, nil
	case arrow.STRING, arrow.LARGE_STRING, arrow.STRING_VIEW, arrow.NULL:
		return catalog.Text, nil
	case arrow.BINARY, arrow.LARGE_BINARY, arrow.BINARY_VIEW:
		return catalog.Bytea, nil
	case arrow.DATE32, arrow.DATE64:
		return catalog.Date, nil
	case arrow.TIME32, arrow.TIME64:
		return catalog.Time, nil
	case arrow.DURATION, arrow.INTERVAL_MONTHS, arrow.INTERVAL_DAY_TIME, arrow.INTERVAL_MONTH_DAY_NANO:
		return catalog.Interval, nil
	}
	return nil, fmt.Errorf("arrow type %s has no SQL type", dt)
}

func sqlStructOf(t *arrow.StructType, numerics bool) (arrow.DataType, error) {
	if t.NumFields() == 0 {
		return nil, fmt.Errorf("arrow type %s has no fields", t)
	}
	fields := make([]arrow.Field, t.NumFields())
	for i, f := range t.Fields() {
		dt, err := WithNumerics(f.Type, numerics)
		if err != nil {
			return nil, fmt.Errorf("field %q: %w", f.Name, err)
		}
		fields[i] = arrow.Field{Name: f.Name, Type: dt, Nullable: true}
	}
	return arrow.StructOf(fields...), nil
}
