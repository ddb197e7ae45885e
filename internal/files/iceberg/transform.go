package iceberg

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// transformPrefix and the name of a partition transform name the function that workers compute it with.
const transformPrefix = "iceberg "

// truncateDecimal names the function for truncate of a decimal. Its result has 38 digits.
const truncateDecimal = transformPrefix + "truncate decimal"

// transformFunc computes a partition value. n is the number in the transform's brackets.
type transformFunc func(v *columnar.Vector, row int, n int64) (int64, error)

func init() {
	months := func(t time.Time) int64 { return int64(t.Year()-1970)*12 + int64(t.Month()-1) }
	for name, transform := range map[string]transformFunc{
		"year":   ofTime(func(t time.Time) int64 { return int64(t.Year() - 1970) }),
		"month":  ofTime(months),
		"day":    ofTime(func(t time.Time) int64 { return roundDown(t.Unix(), secondsPerDay) / secondsPerDay }),
		"hour":   ofTime(func(t time.Time) int64 { return roundDown(t.Unix(), 3600) / 3600 }),
		"bucket": bucketOfRow, "truncate": truncateRow,
	} {
		scalar.Register(&scalar.Function{Name: transformPrefix + name, Internal: true, Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Any}, Variadic: true, Make: scalar.Plain(func(f *kernel.Frame) error {
				out := kernel.FixedOut[int64](f)
				return f.Each(func(i int) (err error) {
					out[i], err = transform(f.Args[0], i, kernel.At[int64](f.Args[1], i))
					return err
				})
			}),
		}}})
	}
	scalar.Register(&scalar.Function{Name: truncateDecimal, Internal: true, Overloads: []scalar.Overload{{
		Params: []scalar.Kind{scalar.Any}, Variadic: true, Make: scalar.Plain(truncateDecimals),
	}}})
}

func roundDown(x, step int64) int64 { return x - (x%step+step)%step }

func integerAt(v *columnar.Vector, row int) int64 {
	if columnar.Width(v.Type) == 4 {
		return int64(kernel.At[int32](v, row))
	}
	return kernel.At[int64](v, row)
}

func ofTime(count func(time.Time) int64) transformFunc {
	return func(v *columnar.Vector, row int, _ int64) (int64, error) {
		switch x := integerAt(v, row); {
		case coltype.InfinitySign(v.Type, x) != 0:
			return 0, sqlstate.New(sqlstate.DatetimeOverflow, "%s belongs to no Iceberg partition by time", coltype.InfinityText(x)).WithHint("Replace it with NULL.")
		case v.Type.ID() == arrow.DATE32:
			return count(time.Unix(x*secondsPerDay, 0).UTC()), nil
		default:
			return count(time.UnixMicro(x).UTC()), nil
		}
	}
}

func bucketOfRow(v *columnar.Vector, row int, buckets int64) (int64, error) {
	var hash uint32
	switch v.Type.ID() {
	case arrow.STRING, arrow.BINARY:
		hash, _ = bucketHash(v.Type, v.BytesAt(row))
	case arrow.FIXED_SIZE_BINARY:
		id := kernel.At[[16]byte](v, row)
		hash, _ = bucketHash(v.Type, id[:])
	case arrow.DECIMAL64:
		hash, _ = bucketHash(v.Type, decimal128.FromI64(integerAt(v, row)))
	case arrow.DECIMAL128:
		hash, _ = bucketHash(v.Type, kernel.At[decimal128.Num](v, row))
	default:
		hash, _ = bucketHash(v.Type, integerAt(v, row))
	}
	return int64(hash&math.MaxInt32) % buckets, nil
}

func truncateRow(v *columnar.Vector, row int, width int64) (int64, error) {
	x := integerAt(v, row)
	if start := roundDown(x, width); start <= x {
		return start, nil
	}
	return 0, partitionOutOfRange(width, x)
}

func truncateDecimals(f *kernel.Frame) error {
	v, out := f.Args[0], kernel.FixedOut[decimal128.Num](f)
	dt := v.Type.(arrow.DecimalType)
	return f.Each(func(i int) error {
		var x decimal128.Num
		if dt.ID() == arrow.DECIMAL64 {
			x = decimal128.FromI64(integerAt(v, i))
		} else {
			x = kernel.At[decimal128.Num](v, i)
		}
		width := kernel.At[int64](f.Args[1], i)
		rest := bits.Rem64(uint64(x.HighBits()%width+width), x.LowBits(), uint64(width))
		out[i] = x.Sub(decimal128.FromU64(rest))
		if out[i].FitsInPrecision(dt.GetPrecision()) {
			return nil
		}
		return partitionOutOfRange(width, x.ToString(dt.GetScale()))
	})
}

func partitionOutOfRange(width int64, value any) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "the Iceberg partition truncate[%d] of %v is out of range", width, value).WithHint("Partition by bucket.")
}

// transformed returns the value of a partition field and its Avro type. The type is nil if an
// Append cannot compute the transform of the column.
func transformed(transform string, column *field, value planner.Expr) (planner.Expr, any) {
	name, n := splitTransform(transform)
	decimal, _ := column.Type.sqlType().(*arrow.Decimal128Type)
	long := &planner.Call{Func: transformPrefix + name, Args: []planner.Expr{value, &planner.Literal{Value: n, DataType: catalog.BigInt}}, DataType: catalog.BigInt, Null: true}
	short := &planner.Cast{Arg: long, DataType: catalog.Integer}
	is := func(types ...string) bool { return slices.Contains(types, column.Type.name) }
	switch dated, truncates := is("date", "timestamp", "timestamptz"), name == "truncate" && n > 0; {
	case transform == identity:
		return value, partitionAvroType(column)
	case transform == void:
		others := map[string]any{"float": "float", "double": "double", "binary": "bytes"}
		return &planner.Literal{DataType: catalog.Integer}, cmp.Or(others[column.Type.name], partitionAvroType(column))
	case truncates && decimal != nil:
		return &planner.Call{Func: truncateDecimal, Args: long.Args, DataType: &arrow.Decimal128Type{Precision: 38, Scale: decimal.Scale}, Null: true}, partitionAvroType(column)
	case dated && transform == "day":
		return short, object{"type": "int", "logicalType": "date"}
	case dated && (transform == "year" || transform == "month" || transform == "hour" && !is("date")),
		name == "bucket" && n > 0 && !is("boolean", "float", "double", "list", "struct"),
		truncates && is("int"):
		return short, "int"
	case truncates && is("long"):
		return long, "long"
	case truncates && is("string"):
		width := &planner.Cast{Arg: long.Args[1], DataType: catalog.Integer}
		return &planner.Call{Func: "left", Args: []planner.Expr{value, width}, DataType: catalog.Text, Null: true}, "string"
	}
	return nil, nil
}
