package eval_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/threshold"
	"skein/internal/exec/eval"
	"skein/internal/exec/evaltest"
	"skein/internal/exec/vec"
	"skein/planner"
)

// table makes random batches, and expressions over them.
type table struct {
	*rand.Rand
	t      *testing.T
	schema *arrow.Schema
	dict   *columnar.Vector
}

func newTable(t *testing.T, seed uint64) *table {
	var fields []arrow.Field
	for i, dt := range []arrow.DataType{catalog.Boolean, catalog.SmallInt, catalog.Integer, catalog.BigInt, catalog.Double, catalog.Decimal(15, 2),
		catalog.Decimal(30, 4), catalog.Date, catalog.Timestamp, catalog.TimestampTZ, catalog.Text} {
		for _, suffix := range []string{"", "2"} {
			name := strings.Fields("flag small int big double price wide day stamp zoned text")[i] + suffix
			fields = append(fields, arrow.Field{Name: name, Type: dt, Nullable: true})
		}
	}
	return &table{Rand: rand.New(rand.NewPCG(seed, 1)), t: t, schema: arrow.NewSchema(fields, nil)}
}

func oneOf[T any](r *table, values ...T) T { return values[r.IntN(len(values))] }

func filled[T any](n int, value func() T) []byte {
	values := make([]T, n)
	for i := range values {
		values[i] = value()
	}
	return columnar.Bytes(values)
}

func (r *table) texts(n int, text func(i int) string) *columnar.Vector {
	v := &columnar.Vector{Type: catalog.Text, Len: n, Offsets: []int32{0}}
	for i := range n {
		v.Data = append(v.Data, text(i)...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	return v
}

func (r *table) column(dt arrow.DataType, n int) *columnar.Vector {
	v, spread, rare := &columnar.Vector{Type: catalog.PhysicalType(dt), Len: n}, oneOf[int64](r, 2, 5, 300), oneOf(r, 40, 1<<30, 1<<30)
	number := func(unit, extreme int64) int64 {
		if r.IntN(rare) == 0 {
			return oneOf(r, extreme, -extreme)
		}
		return (r.Int64N(2*spread)-spread)*unit + r.Int64N(unit)
	}
	word := func(i int) string {
		return []string{"", "1", "a/b", "é/ü/", "22", "abc/é/0123456789/0123456789/0123456789/x"}[i%6] + strings.Repeat(fmt.Sprint(i), min(i/6, 1))
	}
	switch v.Type.ID() {
	case arrow.BOOL:
		v.Data = filled(n, func() byte { return byte(r.IntN(2)) })
	case arrow.INT16:
		v.Data = filled(n, func() int16 { return int16(number(1, math.MaxInt16)) })
	case arrow.INT32, arrow.DATE32:
		v.Data = filled(n, func() int32 { return int32(number(1, math.MaxInt32)) })
	case arrow.INT64:
		extreme := oneOf[int64](r, 1<<31, 1<<51, math.MaxInt64)
		v.Data = filled(n, func() int64 { return number(1, extreme) })
	case arrow.DECIMAL64:
		v.Data = filled(n, func() int64 { return number(1, 1e15-1) * oneOf[int64](r, 1, -1) })
	case arrow.DECIMAL128:
		v.Data = filled(n, func() i128.Int { return i128.Mul64(number(1, 1e18), 100) })
	case arrow.FLOAT64:
		v.Data = filled(n, func() float64 {
			return oneOf(r, 0, math.Copysign(0, -1), math.NaN(), math.Inf(1), 1, float64(number(1, 1e9)))
		})
	case arrow.TIMESTAMP:
		unit := oneOf[int64](r, 1e6, 60e6, 3600e6, 86400e6)
		v.Data = filled(n, func() int64 { return number(unit, math.MaxInt64) })
	default:
		if r.IntN(4) == 0 {
			v = r.texts(n, func(int) string { return word(r.IntN(int(spread) + 2)) })
			break
		}
		if r.dict == nil || r.IntN(8) == 0 {
			r.dict = r.texts(int(spread), word)
		}
		v.Dict, v.Codes = r.dict, vec.BytesAs[int32](filled(n, func() int32 { return r.Int32N(int32(r.dict.Len)) }))
	}
	if r.IntN(2) == 0 {
		v.Valid = filled((n+7)/8, func() byte { return byte(r.Uint32() | r.Uint32()) })
	}
	v.Const = r.IntN(12) == 0
	if v.Const {
		one := *v
		one.Const = false
		v = columnar.Gather(&one, []int32{0}, nil)
		v, _ = v.Flatten()
		v.Const, v.Len = true, n
	}
	return v
}

func (r *table) batch() *columnar.Batch {
	b := &columnar.Batch{Len: oneOf(r, 3, 64, 64, 130, 130, 600)}
	for _, f := range r.schema.Fields() {
		b.Cols = append(b.Cols, r.column(f.Type, b.Len))
	}
	if share := oneOf(r, 0, 0, 2, 10); share > 0 {
		b.Sel = slices.DeleteFunc(vec.AppendRows(nil, nil, b.Len), func(int32) bool { return r.IntN(share) > 0 })
	}
	return b
}

// call parses "name|argument|...". An argument is a column or a literal.
func (r *table) call(spec string) planner.Expr {
	parts := strings.Split(strings.Replace(spec, "||", "concatenate", 1), "|")
	var args []planner.Expr
	for _, part := range parts[1:] {
		if strings.Contains(part, ":") {
			args = append(args, evaltest.Value(r.t, part))
		} else {
			args = append(args, columnNamed(r.schema, part))
		}
	}
	switch name, isIn := parts[0], strings.HasSuffix(parts[0], "in"); {
	case name == "":
		return args[0]
	case name == "cast":
		return &planner.Cast{Arg: args[0], DataType: args[1].Type()}
	case isIn:
		in := &planner.InList{Arg: args[0], Negate: name != "in"}
		for _, l := range args[1:] {
			in.List = append(in.List, l.(*planner.Literal))
		}
		return in
	}
	return mustBind(r.t, strings.Replace(parts[0], "concatenate", "||", 1), args...)
}

func (r *table) condition(depth int) planner.Expr {
	if depth > 0 && r.IntN(3) > 0 {
		return mustBind(r.t, oneOf(r, "and", "or"), r.condition(depth-1), r.condition(depth-1))
	}
	if r.IntN(2) == 0 {
		return r.call(oneOf(r, "=", "<>", "<", "<=", ">", ">=") + oneOf(r, "|flag|flag2", "|small|smallint:1", "|small|small2", "|int|int2",
			"|integer:0|int", "|big|big2", "|big|bigint:-1", "|double|double2", "|double|double precision:NaN", "|double|double precision:0", "|price|price2",
			"|price|decimal(4,3):0.015", "|day|day2", "|text|text:", "|text|text:1", "|text|text2", "|int|integer:NULL"))
	}
	return r.call(oneOf(r, "|flag", "not|flag", "is null|int", "is not null|text", "in|int|integer:1|integer:-2", "not in|big|bigint:0|bigint:1",
		"not in|small|smallint:1|smallint:NULL", "in|text|text:1|text:22", "not in|text|text:1", "like|text|text:%/é%", "like|text|text:%12%", "ilike|text|text:%AB%", "not ilike|text|text:%BC_É%", "~|text|text:1$"))
}

func (r *table) choice() planner.Expr {
	results := oneOf(r, []string{"|int", "|int2", "|integer:7", "|integer:NULL", "/|int|int2"}, []string{"|wide", "|wide2"},
		[]string{"|text", "|text2", "|text:low", "|text:1", "|text:NULL", "upper|text", "cast|int|text"})
	result := func() planner.Expr { return r.call(oneOf(r, results...)) }
	if r.IntN(3) == 0 {
		return mustBind(r.t, "coalesce", result(), result(), result())
	}
	c := &planner.Case{Else: result()}
	for c.DataType = c.Else.Type(); len(c.Whens) == 0 || r.IntN(2) == 0; {
		c.Whens = append(c.Whens, planner.When{Cond: r.condition(1), Then: result()})
	}
	return c
}

// compare evaluates an expression on several batches, and on each of their rows alone.
func (r *table) compare(e planner.Expr, batches int, shrunk bool) {
	whole, err := eval.Compile(e, r.schema)
	if err != nil {
		r.t.Fatal(err)
	}
	single, _ := eval.Compile(e, r.schema)
	for range batches {
		b := r.batch()
		rows, want, wantErr := vec.Rows(b.Sel, b.Len), []string{}, error(nil)
		one := &columnar.Batch{Len: 1, Cols: make([]*columnar.Vector, len(b.Cols))}
		read := make([]bool, len(b.Cols))
		planner.MarkColumns(e, read)
		for _, row := range rows {
			for c, v := range b.Cols {
				if read[c] {
					one.Cols[c], _ = columnar.Gather(v, []int32{row}, nil).Flatten()
				}
			}
			v, err := single.Eval(one)
			if wantErr = err; err != nil {
				break
			}
			want = append(want, evaltest.Show(v, 0))
		}
		restore := func() {}
		if shrunk {
			restore = threshold.Shrink()
		}
		var filtered []int32
		if e.Type() == catalog.Boolean && wantErr == nil {
			filtered, _ = whole.Filter(b, nil)
		}
		v, err := whole.Eval(b)
		if restore(); (err == nil) != (wantErr == nil) {
			r.t.Fatalf("%s: the batch gives %v, and single rows %v", e, err, wantErr)
		}
		for k := 0; err == nil && k < len(rows); k++ {
			_, passed := slices.BinarySearch(filtered, rows[k])
			if got := evaltest.Show(v, int(rows[k])); got != want[k] || passed != (got == "boolean:true") {
				r.t.Fatalf("%s: row %d is %s, want %s; the filter passes it: %t", e, rows[k], got, want[k], passed)
			}
			if passed {
				filtered = filtered[1:]
			}
		}
		if err == nil && len(filtered) > 0 {
			r.t.Fatalf("%s passes the unselected rows %v", e, filtered)
		}
	}
}

func TestConditionsOnBatchesEqualSingleRows(t *testing.T) {
	r := newTable(t, 1)
	for i := range 300 {
		r.compare(r.condition(i%4), 3, i%3 == 0)
		r.compare(r.choice(), 3, i%3 == 0)
	}
}

func TestCallsOnBatchesEqualSingleRows(t *testing.T) {
	r := newTable(t, 2)
	for _, spec := range []string{"strftime|stamp|text:%Y-%m", "strftime|text:%d %I%p|stamp", "strftime|stamp|text:%M", "strftime|stamp|text:%S.%g",
		"to_char|stamp|text:Dy SSSS", "to_char|zoned|text:DD HH24|text:Asia/Kolkata", "to_char|zoned|text:DD TZ|text:Europe/London", "strftime|day|text:%j",
		"dayname|stamp", "monthname|day", "last_day|zoned", "+|day|interval:1 month", "-|stamp|interval:3 days 1 second", "cast|day|stamp", "cast|day|text",
		"cast|flag|text", "cast|double|text", "cast|text|int", "substring|text|integer:2", "|||text|text:x", "regexp_substr|text|text:b.", "length|text",
		"date_trunc|text:hour|stamp", "date_trunc|text:month|stamp", "time_bucket|interval:7 minutes|stamp", "hour|stamp",
		"date_diff|text:day|stamp|stamp2", "date_diff|text:month|day|day2", "cast|stamp|day",
		"split_part|text|text:/|integer:2", "split_part|text|text:/|integer:6", "+|int|int2", "-|int|int2", "*|int|int2", "+|big|big2", "-|big|big2", "*|big|big2",
		"cast|big|int", "cast|small|int", "cast|int|big", "cast|big|wide", "cast|price|double", "cast|wide|double", "*|price|price2", "*|wide|price", "*|price|wide",
		"*|wide|wide2", "-|wide|price", "+|wide|wide2", "-|decimal(1,0):1|price", "+|price|decimal(4,3):0.001",
	} {
		r.compare(r.call(spec), 12, false)
		r.compare(r.call(spec), 12, true)
	}
}

func TestTextOfRepeatedValuesHasOneDictionary(t *testing.T) {
	r := newTable(t, 3)
	b := &columnar.Batch{Len: 1000, Cols: make([]*columnar.Vector, r.schema.NumFields())}
	b.Cols[r.schema.FieldIndices("stamp")[0]] = &columnar.Vector{Type: catalog.Timestamp, Len: b.Len, Data: filled(b.Len, func() int64 { return r.Int64N(40 * 86400e6) })}
	bands := &planner.Case{DataType: catalog.Text, Else: r.call("|text:late"),
		Whens: []planner.When{{Cond: r.call("<|stamp|timestamp(6):1970-01-20"), Then: r.call("|text:early")}}}
	for _, e := range []planner.Expr{r.call("strftime|stamp|text:%Y-%m"), bands} {
		ev, _ := eval.Compile(e, r.schema)
		var first *columnar.Vector
		for range 2 {
			v, err := ev.Eval(b)
			if err != nil || v.Dict == nil || v.Dict.Len != 2 || first != nil && v.Dict != first {
				t.Fatalf("%s has the dictionary %v after %v: %v", e, v.Dict, first, err)
			}
			first = v.Dict
		}
	}
}
