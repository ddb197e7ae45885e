package eval

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// elementLoop evaluates a body for the elements of arrays, a batch of elements at a time.
type elementLoop struct {
	element, operand letValue
	body             node

	rows, positions    []int32 // of the pending elements, in the frame and in the list's child
	elements, operands columnar.Vector
	divider            kernel.Divider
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

// emitFunc receives the body's results for some elements. Result k belongs to the row rows[k].
type emitFunc func(results *columnar.Vector, rows []int32) error

// run passes the body's results to emit, in order.
func (l *elementLoop) run(f *kernel.Frame, emit emitFunc) error {
	l.rows, l.positions = l.rows[:0], l.positions[:0]
	bytes, maxRows, maxBytes := 0, threshold.BatchRows.Int(), threshold.BatchBytes.Int()
	// Rows need no measuring if all elements fit one batch, and the operand is not copied for each.
	copiesOperand := len(f.Args) > 1 && !f.Args[1].Const && columnar.Width(f.Args[1].Type) == 0
	measure := copiesOperand || f.Args[0].Const || vec.VariableBytes(&columnar.Batch{Cols: f.Args[:1], Len: f.N}) > maxBytes
	err := f.Each(func(i int) error {
		from, to := f.Args[0].Elements(i)
		width, alone := 0, false // the bytes that are copied for each element
		if measure && from < to {
			row, operandBytes := []int32{int32(i)}, 0
			if copiesOperand {
				operandBytes = vec.RowsBytes(f.Args[1:], row)
			}
			width = operandBytes + vec.RowsBytes(f.Args[:1], row)/(to-from)
			// A large row gets batches of its own, which need no copies.
			alone = width*(to-from) > maxBytes
			if alone && (!copiesOperand || canRepeat(f.Args[1])) {
				width = 0
			}
		}
		for at := from; at < to; at++ {
			if len(l.rows) == maxRows || bytes+width > maxBytes || alone && at == from {
				if err := l.flush(f, emit); err != nil {
					return err
				}
				bytes = 0
			}
			l.rows, l.positions, bytes = append(l.rows, int32(i)), append(l.positions, int32(at)), bytes+width
		}
		if alone {
			return l.flush(f, emit)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.flush(f, emit)
}

// canRepeat reports whether a slice of one row can serve as a constant. That holds for the values that a lambda
// captures, which are the fields of a struct.
func canRepeat(operand *columnar.Vector) bool { return operand.Type.ID() == arrow.STRUCT }

// flush evaluates the pending elements, as many at a time as the quota allows.
func (l *elementLoop) flush(f *kernel.Frame, emit emitFunc) error {
	for rows, positions := l.rows, l.positions; len(rows) > 0; {
		var results *columnar.Vector
		n, err := f.Divide(&l.divider, len(rows), func(n int) (err error) {
			l.load(f, rows[:n], positions[:n])
			results, err = l.body.eval(&columnar.Batch{Len: n}, nil)
			return err
		})
		if err == nil {
			err = cmp.Or(emit(results, rows[:n]), f.Interrupted())
		}
		if err != nil {
			return err
		}
		rows, positions = rows[n:], positions[n:]
	}
	l.rows, l.positions = l.rows[:0], l.positions[:0]
	return nil
}

// load gives the body some elements, and the operands of their rows.
func (l *elementLoop) load(f *kernel.Frame, rows, positions []int32) {
	list, first, n := f.Args[0], int(positions[0]), len(positions)
	row, oneRow := int(rows[0]), rows[0] == rows[n-1]
	if ascending := oneRow || !list.Const; ascending && int(positions[n-1]) == first+n-1 {
		l.element.v = vec.Narrow(list.Children[0].Slice(first, first+n))
	} else {
		l.element.v = vec.Narrow(columnar.Gather(list.Children[0], positions, &l.elements))
	}
	if len(f.Args) == 1 {
		return
	}
	switch operand := f.Args[1]; {
	case oneRow && !operand.Const && canRepeat(operand):
		l.operand.v = operand.Slice(row, row+1)
		l.operand.v.Const, l.operand.v.Len = true, n
	case n == 1 && !operand.Const:
		l.operand.v = operand.Slice(row, row+1)
	default:
		l.operand.v = columnar.Gather(operand, rows, &l.operands)
	}
}

// quantify combines the results of each row with three-valued AND or OR.
func (l *elementLoop) quantify(f *kernel.Frame, all bool) error {
	out, valid := kernel.FixedOut[bool](f), f.WritableValid()
	for i := range out {
		out[i] = all
		if f.Args[0].IsNull(i) {
			columnar.ClearBit(valid, i)
		}
	}
	return l.run(f, func(results *columnar.Vector, rows []int32) error {
		if results.Valid == nil && !results.Const {
			for k, result := range columnar.Values[bool](results)[:len(rows)] {
				if result != all {
					out[rows[k]] = !all
					columnar.SetBit(valid, int(rows[k]))
				}
			}
			return nil
		}
		for k, i := range rows {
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
	return f.MapElements(func(add func(*columnar.Vector) error) error {
		return l.run(f, func(results *columnar.Vector, _ []int32) error { return add(results) })
	})
}

// foldElementLoop evaluates a loop over constants. It turns "= ANY" and "<> ALL" of a
// constant array into an IN list, which uses a hash table and lets scans skip data.
func (f folding) foldElementLoop(x *planner.Call) planner.Expr {
	last := len(x.Args) - 1
	array, constant := x.Args[0].(*planner.Literal)
	if !constant {
		return x
	}
	if !isMembership(x) {
		if planner.ExprSize(array) > 1 || planner.ExprSize(x.Args[last-1]) > 1 {
			return x // folding cannot be canceled
		}
		return f.constantOr(x, x.Args[:last]...)
	}
	in := &planner.InList{Arg: x.Args[1], List: array.Parts(), Negate: x.Func == planner.AllFunc}
	elements := len(in.List)
	in.List = slices.DeleteFunc(in.List, func(l *planner.Literal) bool { return l.Value == nil })
	null, hasNull := &planner.Literal{DataType: catalog.Boolean}, len(in.List) < elements
	switch in = narrowIn(in); {
	case len(in.List) == 0:
		return f.constantOr(x, in.Arg)
	case !hasNull:
		return f.constantOr(in, in.Arg)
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
