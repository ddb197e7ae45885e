package vectest

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// KeyTypes are the physical types that may be keys.
var KeyTypes = []arrow.DataType{
	catalog.Boolean, catalog.SmallInt, catalog.Integer, catalog.BigInt, catalog.Real, catalog.Double,
	catalog.PhysicalType(catalog.Decimal(12, 2)), catalog.Decimal(30, 4), catalog.Text, catalog.Bytea,
	catalog.Date, catalog.Time, catalog.Timestamp, catalog.Interval, catalog.UUID, coltype.Numeric,
}

// ListType is a list of integers, a type that cannot be a key.
var ListType arrow.DataType = arrow.ListOf(catalog.Integer)

// Schema returns a schema of nullable columns named c0, c1 and so on.
func Schema(types ...arrow.DataType) *arrow.Schema {
	fields := make([]arrow.Field, len(types))
	for i, t := range types {
		fields[i] = arrow.Field{Name: fmt.Sprintf("c%d", i), Type: t, Nullable: true}
	}
	return arrow.NewSchema(fields, nil)
}

// PublicSchema converts the physical types of a schema to public SQL types.
func PublicSchema(s *arrow.Schema) *arrow.Schema {
	fields := s.Fields()
	for i := range fields {
		fields[i].Type = catalog.PublicType(fields[i].Type)
	}
	return arrow.NewSchema(fields, nil)
}

// Generator makes random data with many duplicates.
type Generator struct {
	*rand.Rand
	nulls    bool
	Distinct int // approximate number of distinct integers
}

// NewGenerator returns a deterministic generator. It produces NULLs unless seed is a
// multiple of 3.
func NewGenerator(seed uint64) *Generator {
	return &Generator{Rand: rand.New(rand.NewPCG(seed, 7)), nulls: seed%3 != 0, Distinct: 12}
}

// numerics has equal values of several scales and encodings, and keys that are prefixes of others.
var numerics = strings.Fields(`1 1.0 1.00 1.0000000000000000000000 1.00000000000000000000001 0 0.000 -2.5 -2.50
	-2.49999999999999999999999999999999999999999 1e30 -1e45 NaN Infinity -Infinity`)

// values returns a source of the values of one vector with the layout Bytes. Half the vectors of numerics have one scale.
func (g *Generator) values(t arrow.DataType) func() string {
	if !coltype.IsNumeric(t) {
		return g.text
	}
	if scale := g.IntN(4); scale < 2 {
		return func() string {
			return string(numeric.FromInt64(int64(5*(g.IntN(g.Distinct)-g.Distinct/2)), scale).Append(nil))
		}
	}
	return func() string {
		v, _ := numeric.Parse([]byte(numerics[g.IntN(len(numerics))]))
		return string(v.Append(nil))
	}
}

func (g *Generator) text() string {
	parts := []string{"", "a", "ab", "a\x00", "a\x00b", "b", "long enough for two words", "long enough for two words!", "é", "\xff"}
	return parts[g.IntN(len(parts))]
}

// Vector makes n values, in any of the layouts a vector may have.
func (g *Generator) Vector(t arrow.DataType, n int) *columnar.Vector {
	isText := coltype.LayoutOf(t) == coltype.Bytes
	switch g.IntN(8) {
	case 0:
		v := g.Plain(t, 1)
		v.Const, v.Len = true, n
		return v
	case 1, 2:
		if isText {
			return g.Dictionary(t, n)
		}
	}
	return g.Plain(t, n)
}

// Validity returns a random validity bitmap for n values, or nil.
func (g *Generator) Validity(n int) []byte {
	if !g.nulls || g.IntN(4) == 0 {
		return nil
	}
	bits := make([]byte, (n+7)/8)
	for i := range n {
		if g.IntN(5) > 0 {
			bits[i>>3] |= 1 << (i & 7)
		}
	}
	return bits
}

// Dictionary returns a dictionary-encoded vector of n random strings.
func (g *Generator) Dictionary(t arrow.DataType, n int) *columnar.Vector {
	dict := &columnar.Vector{Type: t, Offsets: []int32{0}}
	next := g.values(t)
	for range 1 + g.IntN(5) {
		dict.Data = append(dict.Data, next()...)
		dict.Offsets = append(dict.Offsets, int32(len(dict.Data)))
		dict.Len++
	}
	v := &columnar.Vector{Type: t, Len: n, Dict: dict, Valid: g.Validity(n), Codes: make([]int32, n)}
	for i := range v.Codes {
		v.Codes[i] = int32(g.IntN(dict.Len))
	}
	return v
}

// Plain returns a flat vector of n random values.
func (g *Generator) Plain(t arrow.DataType, n int) *columnar.Vector {
	v := &columnar.Vector{Type: t, Len: n, Valid: g.Validity(n)}
	d := g.Distinct
	small := func() int64 { return int64(g.IntN(d) - d/2) }
	switch coltype.LayoutOf(t) {
	case coltype.Bool:
		v.Data = Fill(n, func() uint8 { return uint8(g.IntN(2)) })
	case coltype.Int16:
		v.Data = Fill(n, func() int16 { return int16(small()) })
	case coltype.Int32:
		v.Data = Fill(n, func() int32 { return int32(small()) * 1000 })
	case coltype.Float32:
		special := []float32{0, float32(math.Copysign(0, -1)), float32(math.NaN()), float32(math.Inf(1)), -1.5, 2.25}
		v.Data = Fill(n, func() float32 { return special[g.IntN(len(special))] })
	case coltype.Float64:
		special := []float64{0, math.Copysign(0, -1), math.NaN(), math.Inf(-1), -1.5, 2.25, 1e300}
		v.Data = Fill(n, func() float64 { return special[g.IntN(len(special))] })
	case coltype.Int128:
		v.Data = Fill(n, func() vec.Word128 {
			x := small()
			w := vec.Word128{uint64(x), uint64(x >> 63)}
			if g.IntN(3) == 0 {
				w[1] += uint64(small()) << 8
			}
			return w
		})
	case coltype.Interval:
		choices := []arrow.MonthDayNanoInterval{{Months: 1}, {Days: 30}, {Days: 1}, {Nanoseconds: int64(24 * time.Hour)}, {Days: -1}, {Months: -1, Days: 29}, {}}
		v.Data = Fill(n, func() arrow.MonthDayNanoInterval { return choices[g.IntN(len(choices))] })
	case coltype.FixedBytes:
		v.Data = Fill(n, func() vec.Word128 { return vec.Word128{uint64(small()) << 56, uint64(g.IntN(2))} })
	case coltype.Bytes:
		v.Offsets = []int32{0}
		next := g.values(t)
		for range n {
			v.Data = append(v.Data, next()...)
			v.Offsets = append(v.Offsets, int32(len(v.Data)))
		}
	case coltype.List:
		v.Offsets = []int32{0}
		for range n {
			v.Offsets = append(v.Offsets, v.Offsets[len(v.Offsets)-1]+int32(g.IntN(3)))
		}
		v.Children = []*columnar.Vector{g.Plain(t.(*arrow.ListType).Elem(), int(v.Offsets[n]))}
	case coltype.Struct:
		for _, f := range t.(*arrow.StructType).Fields() {
			v.Children = append(v.Children, g.Plain(f.Type, n))
		}
	default:
		v.Data = Fill(n, func() int64 {
			if g.IntN(10) == 0 {
				return small() << 40
			}
			return small()
		})
	}
	return v
}

// Fill returns the bytes of n values from f.
func Fill[T any](n int, f func() T) []byte {
	s := make([]T, n)
	for i := range s {
		s[i] = f()
	}
	return columnar.Bytes(s)
}

// Batches makes about rows rows in batches of random size and selection.
func (g *Generator) Batches(schema *arrow.Schema, rows int) []*columnar.Batch {
	var out []*columnar.Batch
	for rows > 0 {
		n := 1 + g.IntN(min(rows, 3000))
		rows -= n
		b := &columnar.Batch{Len: n}
		for _, f := range schema.Fields() {
			b.Cols = append(b.Cols, g.Vector(f.Type, n))
		}
		if g.IntN(2) == 0 {
			b.Sel = []int32{}
			keep := 1 + g.IntN(3)
			for i := range n {
				if g.IntN(3) < keep {
					b.Sel = append(b.Sel, int32(i))
				}
			}
		}
		out = append(out, b)
	}
	return out
}

// Text formats the row. Two rows have the same text exactly if they are equal.
func (r Row) Text() string {
	var s []byte
	for _, v := range r {
		switch x := v.(type) {
		case int64:
			s = strconv.AppendInt(append(s, 'i'), x, 10)
		case float64:
			if x == 0 {
				s = append(s, 'f', '0')
				break
			}
			s = strconv.AppendFloat(append(s, 'f'), x, 'g', -1, 64)
		case string:
			s = strconv.AppendQuote(s, x)
		case numeric.Value:
			s = x.AppendText(append(s, 'n'))
		case *big.Int:
			s = x.Append(append(s, 'b'), 10)
		default:
			s = fmt.Appendf(s, "%T:%v", v, v)
		}
		s = append(s, '|')
	}
	return string(s)
}
