package vectortest

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// EveryType returns each column type that a segment can hold.
func EveryType() []arrow.DataType {
	return []arrow.DataType{
		catalog.Boolean, catalog.SmallInt, catalog.Integer, catalog.BigInt, catalog.Real, catalog.Double,
		catalog.Decimal(15, 2), catalog.Decimal(38, 10), catalog.Text, catalog.Bytea, catalog.Date, catalog.Time,
		catalog.Timestamp, catalog.TimestampTZ, catalog.Interval, catalog.UUID,
		arrow.ListOf(catalog.Text), arrow.StructOf(
			arrow.Field{Name: "a", Type: catalog.Integer, Nullable: true},
			arrow.Field{Name: "b", Type: arrow.ListOf(catalog.BigInt), Nullable: true}),
		coltype.Numeric, arrow.ListOf(coltype.Numeric),
	}
}

// TableOf returns a table with nullable columns c0, c1, ... of the given types.
func TableOf(key []int, types ...arrow.DataType) *catalog.Table {
	t := &catalog.Table{ID: 7, Schema: "public", Name: "t", PrimaryKey: key}
	for i, dt := range types {
		t.Columns = append(t.Columns, catalog.Column{Name: fmt.Sprintf("c%d", i), Type: dt, Nullable: true})
	}
	return t
}

// IntsTable returns the table (c0 BIGINT PRIMARY KEY, c1 BIGINT).
func IntsTable() *catalog.Table { return TableOf([]int{0}, catalog.BigInt, catalog.BigInt) }

// Ints returns a BIGINT vector.
func Ints(values ...int64) *columnar.Vector {
	return &columnar.Vector{Type: catalog.BigInt, Len: len(values), Data: columnar.Bytes(values)}
}

// BatchOf returns a batch of the columns.
func BatchOf(cols ...*columnar.Vector) *columnar.Batch {
	return &columnar.Batch{Cols: cols, Len: cols[0].Len}
}

// IntsBatch returns rows of IntsTable in which both columns hold the key.
func IntsBatch(keys ...int64) *columnar.Batch { return BatchOf(Ints(keys...), Ints(keys...)) }

// appendRandom appends a value drawn from few or many, with edge values.
func appendRandom(t testing.TB, b *columnar.Builder, rng *rand.Rand, dt arrow.DataType, spread int) {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	n := int64(rng.IntN(spread))
	edge := rng.IntN(50) == 0
	switch phys := catalog.PhysicalType(dt).(type) {
	case *coltype.NumericType:
		check(b.AppendBytes(randomNumeric(rng, n, spread, edge).Append(nil)))
		return
	case *arrow.ListType:
		elem, err := columnar.NewBuilder(dt)
		check(err)
		child, err := columnar.NewBuilder(phys.Elem())
		check(err)
		for range rng.IntN(4) {
			appendRandom(t, child, rng, phys.Elem(), spread)
		}
		v := elem.Vector()
		v.Len, v.Offsets, v.Children = 1, []int32{0, int32(child.Len())}, []*columnar.Vector{child.Finish()}
		check(b.AppendRow(v, 0))
		return
	case *arrow.StructType:
		v := &columnar.Vector{Type: dt, Len: 1}
		for _, f := range phys.Fields() {
			child, err := columnar.NewBuilder(f.Type)
			check(err)
			if rng.IntN(5) == 0 {
				child.AppendNull()
			} else {
				appendRandom(t, child, rng, f.Type, spread)
			}
			v.Children = append(v.Children, child.Finish())
		}
		check(b.AppendRow(v, 0))
		return
	}
	switch coltype.LayoutOf(catalog.PhysicalType(dt)) {
	case coltype.Bool:
		columnar.AppendFixed(b, uint8(n&1))
	case coltype.Int16:
		columnar.AppendFixed(b, int16(n))
	case coltype.Int32:
		if edge {
			n = []int64{-1 << 31, 1<<31 - 1}[rng.IntN(2)]
		}
		columnar.AppendFixed(b, int32(n))
	case coltype.Int64:
		if edge {
			n = []int64{-1 << 63, 1<<63 - 1}[rng.IntN(2)]
		}
		columnar.AppendFixed(b, n)
	case coltype.Float32:
		columnar.AppendFixed(b, float32(n)/3)
	case coltype.Float64:
		columnar.AppendFixed(b, float64(n)/3)
	case coltype.Int128:
		columnar.AppendFixed(b, decimal128.New(n-int64(spread/2), uint64(n)))
	case coltype.Interval:
		columnar.AppendFixed(b, arrow.MonthDayNanoInterval{Months: int32(n), Days: 1, Nanoseconds: n})
	case coltype.FixedBytes:
		check(b.AppendBytes([]byte(fmt.Sprintf("%016d", n))))
	default:
		s := fmt.Sprintf("value %d", n)
		if edge {
			s = []string{"", "\x00", "a\x00b", string(make([]byte, 5000))}[rng.IntN(4)]
		}
		check(b.AppendBytes([]byte(s)))
	}
}

// randomNumeric gives vectors of a greater spread a more general encoding.
func randomNumeric(rng *rand.Rand, n int64, spread int, edge bool) numeric.Value {
	switch {
	case spread < 50:
		return numeric.FromInt64(n-1, 2)
	case !edge:
		return numeric.FromInt64(n-20, rng.IntN(3))
	case spread > 1000:
		return numeric.FromBig(numeric.Pow10(60), rng.IntN(90))
	}
	long := numeric.FromBig(numeric.Pow10(30), rng.IntN(60))
	return []numeric.Value{numeric.NaN(), numeric.Infinity(1), numeric.Infinity(-1), long, long.Neg()}[rng.IntN(5)]
}

// Random returns a vector with about spread distinct values. About one row in
// nullOneIn is NULL; 0 means none.
func Random(t testing.TB, rng *rand.Rand, dt arrow.DataType, rows, spread, nullOneIn int) *columnar.Vector {
	b, err := columnar.NewBuilder(catalog.PhysicalType(dt))
	if err != nil {
		t.Fatal(err)
	}
	for range rows {
		if nullOneIn > 0 && rng.IntN(nullOneIn) == 0 {
			b.AppendNull()
		} else {
			appendRandom(t, b, rng, dt, spread)
		}
	}
	return b.Finish()
}

// SameValues returns an error for the first row in which two vectors differ.
func SameValues(a, b *columnar.Vector) error {
	if a.Len != b.Len {
		return fmt.Errorf("%d rows and %d", a.Len, b.Len)
	}
	var ka, kb []byte
	for i := range a.Len {
		ka = catalog.AppendKey(ka[:0], []*columnar.Vector{a}, i)
		kb = catalog.AppendKey(kb[:0], []*columnar.Vector{b}, i)
		if string(ka) != string(kb) {
			return fmt.Errorf("row %d: key %x and %x", i, ka, kb)
		}
		if coltype.IsNumeric(a.Type) && !a.IsNull(i) && string(a.BytesAt(i)) != string(b.BytesAt(i)) { // Keys lack the scale.
			return fmt.Errorf("row %d: %s and %s", i, numeric.Decode(a.BytesAt(i)), numeric.Decode(b.BytesAt(i)))
		}
	}
	return nil
}

// Sequence returns consecutive integers.
func Sequence(from, n int64) []int64 {
	out := make([]int64, n)
	for i := range out {
		out[i] = from + int64(i)
	}
	return out
}
