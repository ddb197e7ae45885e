package window

import (
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
)

// TestGrowthOfEveryAggregate counts the rows and states that the operator passes to each registered function. With
// 8 times the rows, and frames that are 8 times as long, quadratic work would grow 64 times.
func TestGrowthOfEveryAggregate(t *testing.T) {
	testtier.Sequential(t)
	const few, factor = 100, 8
	forEachForm(t, func(t *testing.T, form callForm) {
		for name := range framesOf(0) {
			small, large := form.work(t, few, name), form.work(t, few*factor, name)
			if large > small*factor*3 {
				t.Errorf("%s frames: the work grows from %d to %d", name, small, large)
			}
		}
	})
}

// callForm is a way to call an aggregate.
type callForm struct {
	fn                *aggregate.Func
	distinct, ordered bool
}

func forEachForm(t *testing.T, test func(*testing.T, callForm)) {
	for name, f := range aggregate.All() {
		for _, form := range []callForm{{f, false, false}, {f, true, false}, {f, false, true}} {
			takesOrder := !f.Sorted && !f.OrderedSet && (f.Holistic != nil || f.OrderSensitive || f.RoundsFloats)
			if name == f.Name && (takesOrder || !form.ordered) {
				t.Run(fmt.Sprintf("%s,distinct=%t,ordered=%t", name, form.distinct, form.ordered), func(t *testing.T) { test(t, form) })
			}
		}
	}
}

// types returns the argument types to try. The binder drops the ORDER BY of a sum unless it adds floats.
func (form callForm) types(usual ...arrow.DataType) []arrow.DataType {
	if form.ordered && form.fn.RoundsFloats {
		return []arrow.DataType{catalog.Double, catalog.Real}
	}
	return usual
}

func framesOf(width int) map[string]planner.Frame {
	first, current, last := planner.FrameBound{Kind: planner.UnboundedPreceding}, planner.FrameBound{Kind: planner.CurrentRow}, planner.FrameBound{Kind: planner.UnboundedFollowing}
	back := planner.FrameBound{Kind: planner.Preceding, Offset: &planner.Literal{Value: int64(width), DataType: catalog.BigInt}}
	return map[string]planner.Frame{
		"running":   {Mode: planner.RowsFrame, Start: first, End: current},
		"moving":    {Mode: planner.RowsFrame, Start: back, End: current},
		"shrinking": {Mode: planner.RowsFrame, Start: current, End: last},
		"whole":     {Mode: planner.RowsFrame, Start: first, End: last},
		"excluding": {Mode: planner.RowsFrame, Start: first, End: last, Exclude: planner.ExcludeCurrent},
	}
}

// call returns the call and its input. Column 0 is the key of the call's ORDER BY, and the arguments follow. Each
// has the first of types that its parameter takes.
func (form callForm) call(rows int, types []arrow.DataType, values func(arrow.DataType) *columnar.Vector) (planner.WindowCall, *columnar.Batch) {
	f := form.fn
	call, b := planner.WindowCall{Func: planner.WindowFunc(f.Name), Distinct: form.distinct}, &columnar.Batch{Len: rows, Cols: []*columnar.Vector{values(catalog.BigInt)}}
	var args []arrow.DataType
	for i, p := range f.Params {
		dt := p.Type
		for j := 0; dt == nil; j++ {
			if public := catalog.PublicType(types[(i+j)%len(types)]); p.LikeFirst {
				dt = args[0]
			} else if p.Accepts == nil || p.Accepts(public) {
				dt = public
			}
		}
		if p.Convert != nil {
			dt = p.Convert(dt)
		}
		switch {
		case !p.Direct && (!f.OrderedSet || i == 0):
			b.Cols = append(b.Cols, values(catalog.PhysicalType(dt)))
		case dt.ID() == arrow.INT64:
			b.Cols = append(b.Cols, columnar.NewConst(dt, columnar.Bytes([]int64{3}), rows))
		default:
			b.Cols = append(b.Cols, columnar.NewConst(dt, columnar.Bytes([]float64{0.25}), rows))
		}
		args, call.Args = append(args, dt), append(call.Args, i+1)
	}
	if call.DataType = f.Result(args); f.Sorted || f.OrderedSet {
		call.OrderBy = []planner.SortKey{{Column: 1}}
	} else if form.ordered {
		call.OrderBy = []planner.SortKey{{Column: 0, Descending: true}}
	}
	return call, b
}

func sourceOf(b *columnar.Batch) *exectest.Source {
	var types []arrow.DataType
	for _, v := range b.Cols {
		types = append(types, v.Type)
	}
	return &exectest.Source{Output: vectest.Schema(types...), Batches: []*columnar.Batch{b}}
}

// work runs a window over values that are distinct if their type allows.
func (form callForm) work(t *testing.T, rows int, frame string) (work int) {
	call, b := form.call(rows, form.types(catalog.BigInt, catalog.Timestamp, catalog.Text), func(dt arrow.DataType) *columnar.Vector {
		v := vectest.NewGenerator(1).Plain(dt, rows)
		for i := 0; i < rows && columnar.Width(dt) == 8; i++ {
			if vec.BytesAs[int64](v.Data)[i] = int64(1 + i*7919%rows); dt.ID() == arrow.FLOAT64 {
				vec.BytesAs[float64](v.Data)[i] = 1 + 1/float64(1+i*7919%rows)
			}
		}
		v.Valid = nil
		return v
	})
	call.Frame = framesOf(rows / 2)[frame]
	defer countWork(form.fn, &work)()
	in := sourceOf(b)
	op := vectest.Must(New(in, withCalls(in.Output, planner.WindowOp{}, call), &operator.Env{}))
	defer op.Close()
	for vectest.Must(op.Next(t.Context())) != nil {
	}
	return work
}

// countWork makes a function count what it is given, until restore is called.
func countWork(f *aggregate.Func, work *int) (restore func()) {
	plain := *f
	if f.New != nil {
		f.New = func(in aggregate.Input) (aggregate.Accumulator, error) {
			return countingState{vectest.Must(plain.New(in)), work}.withAbilities(), nil
		}
	}
	if f.Holistic != nil {
		f.Holistic = new(*f.Holistic)
		f.Holistic.Emit = func(g aggregate.Groups, out *columnar.Vector) error {
			*work += len(g.Order)
			return plain.Holistic.Emit(g, out)
		}
	}
	if f.Slide != nil {
		f.Slide = new(*f.Slide)
		f.Slide.New = func(g aggregate.Groups) (aggregate.Slider, error) {
			*work += len(g.Order)
			return countingSlider{vectest.Must(plain.Slide.New(g)), work}, nil
		}
	}
	return func() { *f = plain }
}

type countingState struct {
	aggregate.Accumulator
	work *int
}

func (s countingState) Update(b *columnar.Batch, ids []int32) error {
	*s.work += b.Rows()
	return s.Accumulator.Update(b, ids)
}

// withAbilities keeps the optional interfaces by which the operator chooses its method.
func (s countingState) withAbilities() aggregate.Accumulator {
	type cumulating struct {
		countingState
		aggregate.Cumulative
	}
	switch inner := s.Accumulator.(type) {
	case aggregate.Invertible:
		return struct {
			cumulating
			aggregate.Invertible
		}{cumulating{s, inner.(aggregate.Cumulative)}, inner}
	case aggregate.FrameSlider:
		return struct {
			cumulating
			aggregate.FrameSlider
		}{cumulating{s, inner.(aggregate.Cumulative)}, inner}
	case aggregate.Cumulative:
		return cumulating{s, inner}
	case aggregate.BatchLimiter:
		return struct {
			countingState
			aggregate.BatchLimiter
		}{s, inner}
	}
	return s
}

type countingSlider struct {
	aggregate.Slider
	work *int
}

func (s countingSlider) Add(rank int, count int32) bool {
	*s.work++
	return s.Slider.Add(rank, count)
}
