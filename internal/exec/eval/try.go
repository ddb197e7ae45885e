package eval

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// TRY_CAST is bound to the steps of the same CAST, each in a form that gives NULL for the
// rows on which it fails. Errors in the argument of a step are still raised.
const (
	// TryCast names a call that casts its first argument to the call's type. The second
	// argument is the name of that type.
	TryCast = "try_cast"
	// TryPrefix precedes the name of a strict function.
	TryPrefix = "try "
)

// triedStep returns the cast or call that x tries, or nil. A call that defers errors is its
// own step.
func triedStep(x *planner.Call) planner.Expr {
	if defersErrors(x) {
		return x
	}
	if x.Func == TryCast && len(x.Args) == 2 {
		return &planner.Cast{Arg: x.Args[0], DataType: x.DataType}
	}
	if name, ok := strings.CutPrefix(x.Func, TryPrefix); ok {
		return &planner.Call{Func: name, Args: x.Args, DataType: x.DataType, Null: true}
	}
	return nil
}

func (c *compiler) try(step planner.Expr) (n node, err error) {
	switch x := step.(type) {
	case *planner.Cast:
		if arrow.TypeEqual(catalog.PhysicalType(x.Arg.Type()), catalog.PhysicalType(x.DataType)) {
			return c.compile(x.Arg)
		}
		n, err = c.cast(x)
		if call, ok := n.(*callNode); ok && TakesTimeOfDay(x.Arg.Type(), x.DataType) {
			call.fn.Kernel = timefn.NullIfInfinite(call.fn.Kernel) // No other value fails, so no row is tried alone.
		}
	case *planner.Call:
		if defersErrors(x) {
			return c.deferring(x)
		}
		n, err = c.call(x)
	}
	if path, ok := n.(*pathNode); ok {
		n = path.general
	}
	if call, ok := n.(*callNode); ok && call.fn.Kernel != nil {
		call.tolerate()
	}
	return n, err
}

// TakesTimeOfDay reports whether a cast takes the time of day from a timestamp that may be infinite, and then has none.
func TakesTimeOfDay(from, to arrow.DataType) bool {
	return coltype.IsTimeOfDay(to) && coltype.Infinity(from) == coltype.InfiniteTimestamp
}

// tolerate makes the call return NULL for the rows on which it fails.
func (n *callNode) tolerate() {
	n.fn.Kernel = (&tolerant{kernel: n.fn.Kernel}).run
	if strict := n.rebind; strict != nil {
		n.rebind = func() (scalar.Call, error) {
			fn, err := strict()
			fn.Kernel = (&tolerant{kernel: fn.Kernel}).run
			return fn, err
		}
	}
}

// IsDataError reports whether err was caused by a value. TRY_CAST turns such errors into NULL.
func IsDataError(err error) bool {
	return err != nil && strings.HasPrefix(string(sqlstate.CodeOf(err)), "22")
}

// tolerant runs a strict kernel on a whole batch. If that fails, it tries each row alone,
// and then runs the kernel on the rows that passed.
type tolerant struct {
	kernel kernel.Func
	passed []int32
	valid  []byte
	args   []*columnar.Vector // of one row
	out    columnar.Vector
}

func (t *tolerant) run(f *kernel.Frame) error {
	empty := *f.Out
	if err := t.kernel(f); !IsDataError(err) {
		return err
	}
	*f.Out = empty
	if err := t.probe(f); err != nil {
		return err
	}
	if len(t.passed) == 0 {
		*f.Out = *columnar.NewNull(empty.Type, f.N)
		return nil
	}
	t.valid = columnar.ResizeBitmap(t.valid, f.N)
	clear(t.valid)
	for _, i := range t.passed {
		columnar.SetBit(t.valid, int(i))
	}
	rest := *f
	rest.Sel, rest.Out.Valid = t.passed, t.valid
	return t.kernel(&rest)
}

// probe lists the selected rows on which the kernel succeeds.
func (t *tolerant) probe(f *kernel.Frame) error {
	t.passed, t.args = t.passed[:0], kernel.Sized(t.args, len(f.Args))
	one := kernel.Frame{Args: t.args, N: 1, Out: &t.out, Scratch: f.Scratch, Caller: f.Caller}
	if f.Out.Valid != nil { // the kernel may reuse the scratch bitmap
		t.valid = append(t.valid[:0], f.Out.Valid...)
		f.Out.Valid = t.valid
	}
	return f.Each(func(i int) error {
		with := append(t.passed, int32(i))
		for k, v := range f.Args {
			t.args[k] = columnar.Gather(v, with[len(t.passed):], t.args[k])
		}
		t.out = columnar.Vector{Type: f.Out.Type, Len: 1}
		err := t.kernel(&one)
		if IsDataError(err) {
			return nil
		}
		t.passed = with
		return err
	})
}
