package window

import (
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
)

// TestSlidingMatchesEachFrame covers the sliders, and the tree for DISTINCT.
func TestSlidingMatchesEachFrame(t *testing.T) {
	testtier.Sequential(t)
	defer threshold.Shrink()()
	const rows = 40
	forEachForm(t, func(t *testing.T, form callForm) {
		types := form.types(vectest.KeyTypes...)
		seeds, slides := len(types), form.fn.Slide.Serves(types[0], form.ordered)
		if !slides {
			if seeds = 1; !form.distinct || form.fn.IgnoresDuplicates {
				return
			}
		}
		for seed := range seeds {
			g := vectest.NewGenerator(uint64(seed))
			call, b := form.call(rows, slices.Concat(types[seed:], types[:seed]), func(dt arrow.DataType) *columnar.Vector {
				if dt.ID() == arrow.FLOAT64 && !slides { // Extreme values would make the order of sums matter.
					return &columnar.Vector{Type: dt, Len: rows, Valid: g.Validity(rows), Data: vectest.Fill(rows, func() float64 { return float64(1 + g.IntN(9)) })}
				}
				return g.Vector(dt, rows)
			})
			if form.fn.KeepsNulls && seed%2 == 0 {
				call.Args, b.Cols = append(call.Args, len(b.Cols)), append(b.Cols, g.Vector(catalog.Boolean, rows))
			}
			checkFrames(t, call, b, []int{33, 2, 9}[seed%3], 1)
		}
	})
}

// TestSlidingOverManyValues reaches the dense sketch, the entropy in fixed point, the exact sum, and the upper levels of the trees.
func TestSlidingOverManyValues(t *testing.T) {
	const rows = 5000
	for _, name := range []string{"approx_count_distinct", "entropy", "mad", "median", "max.n", "sum", "avg"} {
		g := vectest.NewGenerator(1)
		call, b := callForm{fn: aggregate.Get(name), ordered: aggregate.Get(name).RoundsFloats}.call(rows, []arrow.DataType{catalog.Double}, func(dt arrow.DataType) *columnar.Vector {
			return &columnar.Vector{Type: dt, Len: rows, Data: vectest.Fill(rows, func() float64 { return float64(g.IntN(rows)) })}
		})
		checkFrames(t, call, b, 4400, 97)
	}
}

// checkFrames compares the result of every step-th row with an aggregate of its frame, in partitions of a size.
func checkFrames(t *testing.T, call planner.WindowCall, b *columnar.Batch, size, step int) {
	t.Helper()
	b.Cols = append(b.Cols, vectest.Ints(catalog.BigInt, b.Len, func(i int) int64 { return int64(i / size) }))
	schema, width, acct := sourceOf(b).Output, size/8+1, mem.NewWorkingAccount(nil, "test")
	want := &columnar.Vector{Type: catalog.PhysicalType(call.DataType)}
	state := vectest.Must(agg.NewAccumulator(planner.AggCall{
		Func: planner.AggFunc(call.Func), Arg: call.Args[0], Args: call.Args[1:], Distinct: call.Distinct, OrderBy: call.OrderBy,
	}, schema, want.Type, acct, acct))
	for name, frame := range framesOf(width) {
		call.Frame = frame
		budget := mem.NewBudget("query", 0, nil)
		op := withCalls(schema, planner.WindowOp{PartitionBy: []int{len(b.Cols) - 1}}, call)
		got := exectest.Drain(t, vectest.Must(NewSorted(sourceOf(b), op, &operator.Env{Budget: budget})))
		vectest.MustBeEmpty(t, budget)
		for row := 0; row < b.Len; row += step {
			first := row / size * size
			lo := max(first, map[planner.BoundKind]int{planner.Preceding: row - width, planner.CurrentRow: row}[frame.Start.Kind])
			hi := min(first+size, b.Len, row+1+rowOffset(frame.End, 0))
			sel := slices.DeleteFunc(vec.AppendRange(nil, lo, hi), func(i int32) bool { return int(i) == row && frame.Exclude == planner.ExcludeCurrent })
			state.Free()
			vectest.Must(0, state.Reserve(1))
			vectest.Must(0, state.Update(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sel}, nil))
			vectest.Must(0, state.EmitResult(0, 1, want))
			cells := []vectest.Row{{got[row][len(b.Cols)]}, {vectest.Cell(want, 0)}}
			x, isFloat := cells[0][0].(float64)
			if y, ok := cells[1][0].(float64); isFloat && ok && math.Abs(x-y) < 1e-12*(1+math.Abs(y)) {
				continue
			}
			if texts := vectest.ExactTexts(cells); texts[0] != texts[1] {
				t.Fatalf("%s of %s, %s frame of row %d: got %s, want %s", call.Func, b.Cols[1].Type, name, row, texts[0], texts[1])
			}
		}
	}
}
