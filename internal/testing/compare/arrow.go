package compare

import (
	"encoding/hex"
	"fmt"
	"math/big"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/extensions"
	"github.com/google/uuid"
)

// FromArrow converts a result.
func FromArrow(batches []arrow.RecordBatch) (Rows, error) {
	var rows Rows
	for _, b := range batches {
		for i := range int(b.NumRows()) {
			row := make([]Value, b.NumCols())
			for c, column := range b.Columns() {
				v, err := value(column, i)
				if err != nil {
					return nil, err
				}
				row[c] = v
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

func value(column arrow.Array, i int) (Value, error) {
	if column.IsNull(i) {
		return nil, nil
	}
	switch c := column.(type) {
	case *array.String:
		return c.Value(i), nil
	case *array.Boolean:
		return c.Value(i), nil
	case *array.Int16:
		return new(big.Rat).SetInt64(int64(c.Value(i))), nil
	case *array.Int32:
		return new(big.Rat).SetInt64(int64(c.Value(i))), nil
	case *array.Int64:
		return new(big.Rat).SetInt64(c.Value(i)), nil
	case *array.Float32:
		return float64(c.Value(i)), nil
	case *array.Float64:
		return c.Value(i), nil
	case *array.Decimal128:
		scale := c.DataType().(*arrow.Decimal128Type).Scale
		divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
		return new(big.Rat).SetFrac(c.Value(i).BigInt(), divisor), nil
	case *array.Date32:
		return c.Value(i).ToTime().Format(time.DateOnly), nil
	case *array.Time64:
		return c.Value(i).ToTime(c.DataType().(*arrow.Time64Type).Unit).Format("15:04:05.999999"), nil
	case *array.Binary:
		return `\x` + hex.EncodeToString(c.Value(i)), nil
	case *array.FixedSizeBinary:
		return uuid.UUID(c.Value(i)).String(), nil
	case *extensions.UUIDArray:
		return c.Value(i).String(), nil
	case *array.MonthDayNanoInterval:
		v := c.Value(i)
		return Interval(int64(v.Months), int64(v.Days), v.Nanoseconds/1000), nil
	case *array.List:
		from, to := c.ValueOffsets(i)
		items := make([]Value, 0, to-from)
		for k := from; k < to; k++ {
			v, err := value(c.ListValues(), int(k))
			if err != nil {
				return nil, err
			}
			items = append(items, v)
		}
		return List(items), nil
	case *array.Timestamp:
		return c.Value(i).ToTime(c.DataType().(*arrow.TimestampType).Unit).Format("2006-01-02 15:04:05.999999"), nil
	}
	return nil, fmt.Errorf("values of type %s cannot be compared", column.DataType())
}
