package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/planner"
)

// Reduce takes a list, an initial value, an operand and a body. It evaluates the body for each element in turn, and
// returns the last result. For the body, planner.ElementFunc is a value of ReduceStep. It needs the gate compat.Functions7.
const Reduce = "reduce elements"

// ReduceStep returns the struct of the result so far, the next element, and that element's position.
func ReduceStep(result, element arrow.DataType) *arrow.StructType {
	return arrow.StructOf(
		arrow.Field{Name: "f1", Type: result, Nullable: true},
		arrow.Field{Name: "f2", Type: element, Nullable: true},
		arrow.Field{Name: "f3", Type: catalog.BigInt, Nullable: true},
	)
}

// reduction evaluates Reduce. Each step takes one element of every list that has one left.
type reduction struct {
	loop elementLoop // has the body and its inputs

	// inputs are used in turns, because the results of one step may share memory with its input.
	inputs   [2]*columnar.Builder
	finished *columnar.Builder // the results of the lists that have ended
	places   []int32           // of each row in finished
	rows     []int32           // whose lists have not ended
	operands columnar.Vector
	divider  kernel.Divider
}

func (c *compiler) reduction(x *planner.Call) (node, error) {
	if len(x.Args) != 4 || x.Args[0].Type().ID() != arrow.LIST {
		return nil, execerr.Internalf("%s lacks a list or a body", x)
	}
	args, err := c.compileAll(x.Args[:3])
	if err != nil {
		return nil, err
	}
	r, result := &reduction{}, catalog.PhysicalType(x.DataType)
	step := catalog.PhysicalType(ReduceStep(x.DataType, x.Args[0].Type().(*arrow.ListType).Elem()))
	r.finished, err = columnar.NewBuilder(result)
	if err != nil {
		return nil, err
	}
	for i := range r.inputs {
		r.inputs[i], err = columnar.NewBuilder(step)
		if err != nil {
			return nil, err
		}
	}
	r.loop.element.source, r.loop.operand.source = &columnNode{dt: step}, args[2]
	outer := c.loop
	c.loop = &r.loop
	r.loop.body, err = c.compile(x.Args[3])
	c.loop = outer
	return &callNode{fn: scalar.Call{NonStrict: true, Kernel: r.run}, args: args, dt: result}, err
}

func (r *reduction) run(f *kernel.Frame) error {
	lists := f.Args[0]
	r.finished.Reset()
	r.rows, r.places = r.rows[:0], append(r.places[:0], make([]int32, f.N)...)
	for _, row := range f.Rows() {
		if !lists.IsNull(int(row)) {
			r.rows = append(r.rows, row)
		}
	}
	results := f.Args[1]
	for step := 0; len(r.rows) > 0; step++ {
		if err := r.load(f, step, results); err != nil {
			return err
		}
		if len(r.rows) == 0 {
			break
		}
		_, err := f.Divide(&r.divider, len(r.rows), func(n int) (err error) { // It divides no frame with several rows.
			results, err = r.loop.body.eval(&columnar.Batch{Len: n}, nil)
			return err
		})
		if err != nil {
			return err
		}
	}
	finished := r.finished.Vector()
	return f.Build(func(b *columnar.Builder, i int) error {
		if lists.IsNull(i) {
			return nil
		}
		return b.AppendRow(finished, int(r.places[i]))
	})
}

// load sets aside the lists that have ended, and gives the body the next element of the others. results has a value for
// each row of the frame before the first step, and later for each of r.rows.
func (r *reduction) load(f *kernel.Frame, step int, results *columnar.Vector) error {
	lists, operand, input := f.Args[0], f.Args[2], r.inputs[step%2]
	input.Reset()
	left := r.rows[:0]
	for at, row := range r.rows {
		if step == 0 {
			at = int(row)
		}
		from, to := lists.Elements(int(row))
		if from+step == to {
			r.places[row] = int32(r.finished.Len())
			if err := r.finished.AppendRow(results, at); err != nil {
				return err
			}
			continue
		}
		if err := input.Child(0).AppendRow(results, at); err != nil {
			return err
		}
		if err := input.Child(1).AppendRow(lists.Children[0], from+step); err != nil {
			return err
		}
		columnar.AppendFixed(input.Child(2), int64(step+1))
		input.EndValue()
		left = append(left, row)
	}
	r.rows, r.loop.element.v = left, input.Vector()
	if len(left) == 1 && !operand.Const {
		r.loop.operand.v = operand.Slice(int(left[0]), int(left[0])+1)
	} else if len(left) > 0 {
		r.loop.operand.v = columnar.Gather(operand, left, &r.operands)
	}
	if err := f.ReserveUpTo(2*input.Size() + r.finished.Size()); err != nil {
		return err
	}
	return f.Interrupted()
}
