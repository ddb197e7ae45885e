package eval

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/types/datum"
	"skein/planner"
)

func callOf(result arrow.DataType, name string, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: result, Null: true}
}

func integerOf(n int) planner.Expr {
	return &planner.Literal{Value: int64(n), DataType: catalog.Integer}
}

// textsOf prints the rows of v that b selects.
func textsOf(v *columnar.Vector, b *columnar.Batch) []string {
	return vectest.ExactTexts(vectest.RowsOf(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: b.Len, Sel: b.Sel}))
}

// checkEqual compares expressions, which share their indexes, with others.
func checkEqual(t *testing.T, schema *arrow.Schema, batches []*columnar.Batch, got, want []planner.Expr) {
	t.Helper()
	var shared []*Evaluator
	for _, e := range got {
		shared = append(shared, vectest.Must(Compile(e, schema)))
	}
	ShareIndexes(shared...)
	for _, b := range batches {
		for i, e := range shared {
			vectest.EqualTexts(t, textsOf(vectest.Must(e.Eval(b)), b), textsOf(vectest.Must(vectest.Must(Compile(want[i], schema)).Eval(b)), b))
		}
	}
}

func TestPivotCellsEqualSubscripts(t *testing.T) {
	for seed, physical := range vectest.KeyTypes {
		g, dt := vectest.NewGenerator(uint64(seed)), catalog.PublicType(physical)
		schema := vectest.Schema(arrow.ListOf(catalog.Integer), arrow.ListOf(dt), catalog.Boolean)
		batches := g.Batches(schema, 500)
		for _, b := range batches {
			lists := vectest.Must(columnar.NewBuilder(schema.Field(0).Type))
			for range b.Len {
				for _, n := range g.Perm(6)[:g.IntN(6)] {
					columnar.AppendFixed(lists.Child(0), int32(n-1))
				}
				lists.EndValue()
			}
			b.Cols[0] = lists.Finish()
		}
		numbers, values := planner.ColumnOf(schema, 0), planner.ColumnOf(schema, 1)
		someRows := func(e planner.Expr) planner.Expr {
			return &planner.Case{Whens: []planner.When{{Cond: planner.ColumnOf(schema, 2), Then: e}}, Else: &planner.Literal{DataType: e.Type()}, DataType: e.Type()}
		}
		var got, want []planner.Expr
		for n := 1; n <= 5; n++ {
			cell := callOf(dt, planner.PivotCellFunc, numbers, values, integerOf(n))
			element := callOf(dt, "subscript", values, callOf(catalog.Integer, "array_position", numbers, integerOf(n)))
			got = append(got, someRows(cell), cell, callOf(dt, planner.PivotCellFunc, someRows(numbers), values, integerOf(n)))
			want = append(want, someRows(element), element, someRows(element))
		}
		checkEqual(t, schema, batches, got, want)
	}
}

func TestConstantArraysAreSearchedLikeOthers(t *testing.T) {
	for seed := range 6 * len(vectest.KeyTypes) {
		g, schema := vectest.NewGenerator(uint64(seed)), vectest.Schema(vectest.KeyTypes[seed/6])
		wanted, sample := planner.ColumnOf(vectest.PublicSchema(schema), 0), vec.Widen(g.Vector(schema.Field(0).Type, 1+seed%6*3))
		var elements []planner.Expr
		for i := range sample.Len {
			elements = append(elements, &planner.Literal{Value: datum.At(sample, i), DataType: wanted.Type()})
		}
		list := vectest.Must(Fold(callOf(arrow.ListOf(wanted.Type()), "ragged array", elements...)))
		checkEqual(t, schema, g.Batches(schema, 300), []planner.Expr{callOf(catalog.Integer, "array_position", list, wanted)},
			[]planner.Expr{callOf(catalog.Integer, "array_position", list, wanted, integerOf(1))})
	}
}

func TestArraysHaveTheirArguments(t *testing.T) {
	for seed, dt := range vectest.KeyTypes {
		schema := vectest.Schema(dt, dt, dt)
		var columns, elements []planner.Expr
		for i := range 3 {
			columns = append(columns, planner.ColumnOf(vectest.PublicSchema(schema), i))
		}
		for i, c := range columns {
			elements = append(elements, callOf(c.Type(), "subscript", callOf(arrow.ListOf(c.Type()), "ragged array", columns...), integerOf(i+1)))
		}
		checkEqual(t, schema, vectest.NewGenerator(uint64(seed)).Batches(schema, 2000), elements, columns)
	}
}
