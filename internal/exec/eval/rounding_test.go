package eval_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/evaltest"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
	"skein/planner"
	"skein/sqlstate"
)

// outcome evaluates an expression of one column. It returns the selected values with their type, or the SQLSTATE.
func outcome(t *testing.T, e planner.Expr, b *columnar.Batch) string {
	var fields []arrow.Field
	for _, v := range b.Cols {
		fields = append(fields, arrow.Field{Type: v.Type})
	}
	ev, err := eval.Compile(e, arrow.NewSchema(fields, nil))
	if err != nil {
		t.Fatalf("%s: %v", e, err)
	}
	v, err := ev.Eval(b)
	if err != nil {
		return string(sqlstate.CodeOf(err))
	}
	var values []string
	for row := range b.Len {
		if b.Sel == nil || slices.Contains(b.Sel, int32(row)) {
			values = append(values, evaltest.Show(v, row))
		}
	}
	return strings.Join(values, " ")
}

// withGaps gives some batches NULLs or a selection.
func withGaps(r *rand.Rand, v *columnar.Vector) *columnar.Batch {
	b := &columnar.Batch{Len: v.Len, Cols: []*columnar.Vector{v}}
	if r.IntN(4) == 0 {
		v.Valid = columnar.ResizeBitmap(nil, v.Len)
		columnar.ClearBit(v.Valid, r.IntN(v.Len))
	}
	for step, i := r.IntN(12)-5, 0; step > 1 && i < v.Len; i += step {
		b.Sel = append(b.Sel, int32(i))
	}
	return b
}

// asColumn moves a constant to a new column of a batch, where no kernel takes it for a constant of the plan.
func asColumn(t *testing.T, l *planner.Literal, b *columnar.Batch) planner.Expr {
	v, err := eval.ConstVector(l, b.Len)
	if err != nil {
		t.Fatal(err)
	}
	b.Cols = append(b.Cols, v)
	return &planner.Column{Index: len(b.Cols) - 1, DataType: l.DataType}
}

// exactColumn returns numerics or decimals. Most are at or next to a multiple of half a width.
func exactColumn(r *rand.Rand, dt arrow.DataType, scale int, width numeric.Value) *columnar.Vector {
	const n = 24
	v := &columnar.Vector{Type: catalog.PhysicalType(dt), Len: n, Offsets: []int32{0}}
	span := int64(1) << []int{4, 20, 40, 51, 51, 55, 59}[r.IntN(7)]
	step, _ := width.Abs().Times(numeric.FromInt64(5, 1)).Round(scale, numeric.Ceiling).Small()
	coefficients, repeats := make([]int64, n), r.IntN(3) == 0
	for i := range coefficients {
		x := r.Int64N(2*span) - span
		if repeats && i > 0 && r.IntN(n) > 0 {
			x = coefficients[0]
		}
		if unit, short := step.Int64(); short && unit > 0 && r.IntN(4) > 0 {
			x += r.Int64N(3) - 1 - x%unit
		}
		value := numeric.FromInt64(x, scale)
		if r.IntN(8*n) == 0 {
			value = []numeric.Value{numeric.NaN(), numeric.Infinity(-1), numeric.FromInt64(x, scale+1)}[r.IntN(3)]
		}
		coefficients[i], v.Data = x, value.Append(v.Data)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	if !coltype.IsNumeric(dt) {
		v.Data, v.Offsets = columnar.Bytes(coefficients), nil
	}
	return v
}

// TestFusedRoundingAgreesWithItsSteps compares each expression with one whose constants are columns, and whose rounding
// is in a form that is never fused.
func TestFusedRoundingAgreesWithItsSteps(t *testing.T) {
	constants := strings.Fields("1 3 7 10 15 60 300 -300 1000 3600 86400 604800 0.5 0.001 0.000007 2.50 0 99999999977 12345678901234567890")
	r := rand.New(rand.NewPCG(1, 2))
	for range 6000 {
		scale, ownScales := []int{0, 2, 6, 6, 6, 14}[r.IntN(6)], r.IntN(2) == 0
		dt := catalog.Decimal(18, scale)
		if ownScales {
			dt = coltype.Numeric
		}
		constant := func() *planner.Literal {
			text := constants[r.IntN(len(constants))]
			v, _ := numeric.Parse([]byte(text))
			if ownScales {
				return &planner.Literal{Value: v.Append(nil), DataType: dt}
			}
			return evaltest.Value(t, fmt.Sprintf("decimal(%d,%d):%s", max(v.Digits(), v.Scale(), 1), v.Scale(), text))
		}
		divisor := constant()
		width, _ := eval.ConstVector(divisor, 1)
		b := withGaps(r, exactColumn(r, dt, scale, numericvec.At(width, 0)))
		var fused, stepwise planner.Expr = &planner.Column{DataType: dt}, &planner.Column{DataType: dt}
		for range max(r.IntN(5)-2, 0) {
			op, c := string("+-*/"[r.IntN(4)]), constant()
			if r.IntN(3) == 0 {
				fused, stepwise = mustBind(t, op, c, fused), mustBind(t, op, asColumn(t, c, b), stepwise)
			} else {
				fused, stepwise = mustBind(t, op, fused, c), mustBind(t, op, stepwise, asColumn(t, c, b))
			}
		}
		if r.IntN(8) == 0 {
			to := []arrow.DataType{coltype.Numeric, catalog.Decimal(38, 9), catalog.Decimal(12, 3)}[r.IntN(3)]
			fused, stepwise = &planner.Cast{Arg: fused, DataType: to}, &planner.Cast{Arg: stepwise, DataType: to}
		}
		if r.IntN(5) > 0 {
			fused, stepwise = mustBind(t, "/", fused, divisor), mustBind(t, "/", stepwise, asColumn(t, divisor, b))
		}
		name := strings.Fields("floor ceil trunc round")[r.IntN(4)]
		fused = mustBind(t, name, fused)
		stepwise = &planner.Call{Func: eval.TryPrefix + name, Args: []planner.Expr{stepwise}, DataType: fused.Type(), Null: true}
		if got, want := outcome(t, fused, b), outcome(t, stepwise, b); got != want {
			t.Fatalf("%s of %s\ngives %s,\nnot %s", fused, outcome(t, &planner.Column{DataType: dt}, b), got, want)
		}
	}
}

// TestNumericCastsAgreeWithSingleValues expects the integers that the text of the rounded values gives.
func TestNumericCastsAgreeWithSingleValues(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		v := exactColumn(r, coltype.Numeric, []int{0, 1, 6, 22, 23}[r.IntN(5)], numeric.FromInt64(1, 0))
		to := []arrow.DataType{catalog.SmallInt, catalog.Integer, catalog.BigInt, catalog.Double}[r.IntN(4)]
		var want []string
		for row := range v.Len {
			x := numericvec.At(v, row)
			l := &planner.Literal{DataType: to}
			if scalar.KindOf(to).IsInteger() {
				text := &planner.Literal{Value: x.Round(0, numeric.HalfAway).String(), DataType: catalog.Text}
				l, _ = eval.Const(&planner.Cast{Arg: text, DataType: to})
			} else {
				l.Value, _ = x.Float(64)
			}
			if l == nil {
				want = []string{string(sqlstate.NumericOutOfRange)}
				if !x.IsFinite() {
					want = []string{string(sqlstate.FeatureNotSupported)}
				}
				break
			}
			single, _ := eval.ConstVector(l, 1)
			want = append(want, evaltest.Show(single, 0))
		}
		e := &planner.Cast{Arg: &planner.Column{DataType: coltype.Numeric}, DataType: to}
		if got := outcome(t, e, &columnar.Batch{Len: v.Len, Cols: []*columnar.Vector{v}}); got != strings.Join(want, " ") {
			t.Fatalf("%s gives %s, not %s", e, got, want)
		}
	}
}

// TestEpochLoopsAgreeWithGeneralKernel gives the general kernel the field as a column.
func TestEpochLoopsAgreeWithGeneralKernel(t *testing.T) {
	const n = 16
	field := &planner.Literal{Value: "epoch", DataType: catalog.Text}
	r := rand.New(rand.NewPCG(5, 6))
	for range 2000 {
		dt := []arrow.DataType{catalog.Date, catalog.TimestampTZ, catalog.Timestamp, &arrow.TimestampType{Unit: arrow.Second},
			&arrow.TimestampType{Unit: arrow.Millisecond}, &arrow.TimestampType{Unit: arrow.Nanosecond}}[r.IntN(6)]
		span, values, days := int64(1)<<r.IntN(62), make([]int64, n), make([]int32, n)
		for i := range values {
			if values[i] = r.Int64N(2*span) - span; r.IntN(8*n) == 0 {
				values[i] = coltype.Infinity(dt) * (2*r.Int64N(2) - 1)
			}
			days[i] = int32(values[i])
		}
		v := &columnar.Vector{Type: dt, Len: n, Data: columnar.Bytes(values)}
		if dt == catalog.Date {
			v.Data = columnar.Bytes(days)
		}
		b := withGaps(r, v)
		for name, results := range map[string][]arrow.DataType{"extract_fraction": {coltype.Numeric, catalog.Decimal(18, 6)}, "date_part": {catalog.Double}} {
			for _, result := range results {
				of := func(field planner.Expr) string {
					return outcome(t, &planner.Call{Func: name, Args: []planner.Expr{field, &planner.Column{DataType: dt}}, DataType: result, Null: true}, b)
				}
				if got, want := of(field), of(asColumn(t, field, b)); got != want {
					t.Fatalf("%s of %s %v gives %s, not %s", name, dt, values, got, want)
				}
			}
		}
	}
}
