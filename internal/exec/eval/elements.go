package eval

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/coltype"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/operators"
	"skein/internal/exec/vec"
	"skein/planner"
)

// elementLoop evaluates a body for the elements of arrays, a batch of elements at a time.
type elementLoop struct {
	element, operand letValue
	body             node

	rows, positions    []int32 // of the pending elements, in the frame and in the list's child
	elements, operands columnar.Vector
}

// elementLoop compiles planner.MapFunc, planner.AnyFunc and planner.AllFunc.
func (c *compiler) elementLoop(x *planner.Call) (node, error) {
	last := len(x.Args) - 1
	if last < 1 || x.Args[0].Type().ID() != arrow.LIST {
		return nil, execerr.Internalf("%s lacks an array or a body", x)
	}
	args, err := c.compileAll(x.Args[:last])
	if err != nil {
		return nil, err
	}
	l, outer := &elementLoop{}, c.loop
	l.element.source = &columnNode{dt: catalog.PhysicalType(coltype.Parts(args[0].typ())[0])}
	l.operand.source = args[last-1]
	c.loop = l
	l.body, err = c.compile(x.Args[last])
	c.loop = outer
	fn := scalar.Call{Kernel: l.transform}
	if x.Func != planner.MapFunc {
		fn = scalar.Call{NonStrict: true, Kernel: func(f *kernel.Frame) error { return l.quantify(f, x.Func == planner.AllFunc) }}
	}
	return &callNode{fn: fn, args: args, dt: x.DataType}, err
}

func (c *compiler) loopValue(x *planner.Call) (node, error) {
	switch {
	case c.loop == nil:
		return nil, execerr.Internalf("%s stands outside a loop over elements", x)
	case x.Func == planner.ElementFunc:
		return &c.loop.element, nil
	}
	return &c.loop.operand, nil
}

// run passes the body's results to emit, in order. Result k belongs to row l.rows[k].
func (l *elementLoop) run(f *kernel.Frame, emit func(results *columnar.Vector) error) error {
	l.rows, l.positions = l.rows[:0], l.positions[:0]
	bytes, maxRows, maxBytes := 0, threshold.BatchRows.Int(), threshold.BatchBytes.Int()
	// Rows need no measuring if all elements fit one batch, and the operand has one size.
	measure, width := f.Args[0].Const || vec.VariableBytes(&columnar.Batch{Cols: f.Args[:1], Len: f.N}) > maxBytes, 0
	for _, v := range f.Args[1:] {
		if measure = measure || !v.Const && columnar.Width(v.Type) == 0; v.Const {
			width += vec.RowsBytes([]*columnar.Vector{v}, []int32{0})
		}
	}
	err := f.Each(func(i int) error {
		from, to := f.Args[0].Elements(i)
		if measure {
			row := []int32{int32(i)}
			width = vec.RowsBytes(f.Args[1:], row) + vec.RowsBytes(f.Args[:1], row)/max(to-from, 1)
		}
		for at := from; at < to; at++ {
			l.rows, l.positions = append(l.rows, int32(i)), append(l.positions, int32(at))
			if bytes += width; len(l.rows) == maxRows || bytes > maxBytes {
				if err := l.flush(f, emit); err != nil {
					return err
				}
				bytes = 0
			}
		}
		return nil
	})
	if err != nil || len(l.rows) == 0 {
		return err
	}
	return l.flush(f, emit)
}

func (l *elementLoop) flush(f *kernel.Frame, emit func(*columnar.Vector) error) error {
	list, first, n := f.Args[0], int(l.positions[0]), len(l.positions)
	if !list.Const && int(l.positions[n-1]) == first+n-1 { // The positions ascend, so they have no gap.
		l.element.v = vec.Narrow(list.Children[0].Slice(first, first+n))
	} else {
		l.element.v = vec.Narrow(columnar.Gather(list.Children[0], l.positions, &l.elements))
	}
	if len(f.Args) > 1 {
		l.operand.v = columnar.Gather(f.Args[1], l.rows, &l.operands)
	}
	results, err := l.body.eval(&columnar.Batch{Len: len(l.rows)}, nil)
	if err == nil {
		err = cmp.Or(emit(results), f.Interrupted())
	}
	l.rows, l.positions = l.rows[:0], l.positions[:0]
	return err
}

// quantify combines the results of each row with three-valued AND or OR.
func (l *elementLoop) quantify(f *kernel.Frame, all bool) error {
	out, valid := kernel.FixedOut[bool](f), f.WritableValid()
	for i := range out {
		if out[i] = all; f.Args[0].IsNull(i) {
			columnar.ClearBit(valid, i)
		}
	}
	return l.run(f, func(results *columnar.Vector) error {
		if results.Valid == nil && !results.Const {
			for k, result := range columnar.Values[bool](results)[:len(l.rows)] {
				if result != all {
					out[l.rows[k]] = !all
					columnar.SetBit(valid, int(l.rows[k]))
				}
			}
			return nil
		}
		for k, i := range l.rows {
			switch {
			case out[i] != all:
			case results.IsNull(k):
				columnar.ClearBit(valid, int(i))
			case kernel.At[bool](results, k) != all:
				out[i] = !all
				columnar.SetBit(valid, int(i))
			}
		}
		return nil
	})
}

func (l *elementLoop) transform(f *kernel.Frame) error {
	all, err := columnar.NewBuilder(l.body.typ())
	if err != nil {
		return err
	}
	if err := l.run(f, func(results *columnar.Vector) error { return all.AppendVector(results, nil) }); err != nil {
		return err
	}
	results, end := all.Vector(), 0
	return f.List(func(b *columnar.Builder, i int) error {
		from, to := f.Args[0].Elements(i)
		end += to - from
		return b.AppendRange(results, end-(to-from), end)
	})
}

// foldElementLoop evaluates a loop over constants. It turns "= ANY" and "<> ALL" of a
// constant array into an IN list, which uses a hash table and lets scans skip data.
func foldElementLoop(x *planner.Call) planner.Expr {
	last := len(x.Args) - 1
	array, constant := x.Args[0].(*planner.Literal)
	if !constant {
		return x
	}
	if !isMembership(x) {
		if planner.ExprSize(array) > 1 || planner.ExprSize(x.Args[last-1]) > 1 {
			return x // folding cannot be canceled
		}
		return constantOr(x, x.Args[:last]...)
	}
	in := &planner.InList{Arg: x.Args[1], List: array.Parts(), Negate: x.Func == planner.AllFunc}
	elements := len(in.List)
	in.List = slices.DeleteFunc(in.List, func(l *planner.Literal) bool { return l.Value == nil })
	null, hasNull := &planner.Literal{DataType: catalog.Boolean}, len(in.List) < elements
	switch in = operators.NarrowIn(in); {
	case len(in.List) == 0:
		return constantOr(x, in.Arg)
	case !hasNull:
		return constantOr(in, in.Arg)
	case in.Negate:
		return planner.And(in, null)
	}
	return planner.Or(in, null)
}

func isMembership(x *planner.Call) bool {
	calls := func(e planner.Expr, name string) bool {
		c, ok := e.(*planner.Call)
		return ok && c.Func == name
	}
	body := x.Args[len(x.Args)-1]
	if !(x.Func == planner.AnyFunc && calls(body, "=") || x.Func == planner.AllFunc && calls(body, "<>")) {
		return false
	}
	args := body.(*planner.Call).Args
	return calls(args[0], planner.OperandFunc) && calls(args[1], planner.ElementFunc) && arrow.TypeEqual(args[0].Type(), args[1].Type())
}
