package eval

import (
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/cmpop"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/types/coltype"
	"skein/planner"
)

// The year or the epoch of infinity is infinite. The exact types of extract cannot hold that, so its result is NULL. An
// expression that only tests such a field, or casts it to a float, numeric or text, needs no such type. Rows with an
// infinite value compute it with date_part.

// errInfinite makes an infinityNode evaluate a batch again.
var errInfinite = errors.New("the batch has an infinite value")

// infinityNode evaluates usual, and falls back to general for a batch with an infinite value.
type infinityNode struct{ usual, general node }

func (n *infinityNode) typ() arrow.DataType { return n.usual.typ() }

func (n *infinityNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	v, err := n.usual.eval(b, sel)
	if errors.Is(err, errInfinite) {
		return n.general.eval(b, sel)
	}
	return v, err
}

// choose relies on usual to evaluate its operands before it writes to dst.
func (n *infinityNode) choose(b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	out, err := choose(n.usual, b, sel, dst)
	if errors.Is(err, errInfinite) {
		return choose(n.general, b, sel, dst)
	}
	return out, err
}

// finiteNode is a value whose field the usual form of an infinityNode reads. It fails with errInfinite.
type finiteNode struct{ value node }

func (n *finiteNode) typ() arrow.DataType { return n.value.typ() }

func (n *finiteNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	v, err := n.value.eval(b, sel)
	if err == nil && timefn.HasInfinity(v) {
		return nil, errInfinite
	}
	return v, err
}

// withInfinity compiles an expression that needs an infinityNode or a finiteNode. It returns nil for another.
func (c *compiler) withInfinity(e planner.Expr) (_ node, err error) {
	if c.finite {
		return c.finiteValue(e)
	}
	var f floatForm
	inFloats := f.consumer(e)
	if inFloats == nil || c.loop != nil || planner.IsVolatile(e) {
		return nil, nil
	}
	c.finite = true
	defer func() { c.finite = false }()
	n := &infinityNode{}
	c.guarded = f.values
	n.usual, err = c.compile(e)
	c.guarded = nil
	if err != nil {
		return nil, err
	}
	n.general, err = c.compile(&planner.Case{Whens: []planner.When{{Cond: f.isInfinite(), Then: inFloats}}, Else: e, DataType: e.Type()})
	return n, err
}

// finiteValue compiles one of the guarded values. It returns nil for another expression.
func (c *compiler) finiteValue(e planner.Expr) (node, error) {
	guarded := c.guarded
	if !slices.Contains(guarded, e) {
		return nil, nil
	}
	c.guarded = nil
	value, err := c.compile(e)
	c.guarded = guarded
	return &finiteNode{value}, err
}

// floatForm restates exact arithmetic on fields in double precision.
type floatForm struct {
	// values are those whose fields are read.
	values []planner.Expr
}

// isInfinite returns the condition that one of the values is infinite.
func (f *floatForm) isInfinite() planner.Expr {
	var tests []planner.Expr
	for _, value := range f.values {
		finite := &planner.Call{Func: "isfinite", Args: []planner.Expr{value}, DataType: catalog.Boolean, Null: true}
		tests = append(tests, &planner.Call{Func: "is false", Args: []planner.Expr{finite}, DataType: catalog.Boolean})
	}
	return planner.Or(tests...)
}

// consumer restates a test or a cast of a field that may be infinite. It returns nil for another expression.
func (f *floatForm) consumer(e planner.Expr) planner.Expr {
	switch x := e.(type) {
	case *planner.Cast:
		hasInfinity := arrow.IsFloating(x.DataType.ID()) || coltype.IsNumeric(x.DataType) || x.DataType == catalog.Text
		if hasInfinity && mayBeInfinite(x.Arg) {
			return &planner.Cast{Arg: f.number(x.Arg), DataType: x.DataType}
		}
	case *planner.InList:
		if mayBeInfinite(x.Arg) {
			out := &planner.InList{Arg: f.number(x.Arg), Negate: x.Negate}
			for _, item := range x.List {
				l, err := Const(f.number(item))
				if err != nil {
					return nil
				}
				out.List = append(out.List, l)
			}
			return out
		}
	case *planner.Call:
		if (cmpop.Is(x.Func) || slices.Contains(nullTests, x.Func)) && slices.ContainsFunc(x.Args, mayBeInfinite) {
			return f.call(x, x.DataType)
		}
	}
	return nil
}

var nullTests = []string{"is null", "is not null", "is distinct from", "is not distinct from"}

func (f *floatForm) call(x *planner.Call, dt arrow.DataType) planner.Expr {
	out := &planner.Call{Func: x.Func, DataType: dt, Null: true}
	for _, arg := range x.Args {
		out.Args = append(out.Args, f.number(arg))
	}
	return out
}

func (f *floatForm) number(e planner.Expr) planner.Expr {
	if !mayBeInfinite(e) {
		return &planner.Cast{Arg: e, DataType: catalog.Double}
	}
	if cast, ok := e.(*planner.Cast); ok {
		return f.number(cast.Arg)
	}
	switch x := e.(*planner.Call); {
	case ExtractsGrowingField(x):
		f.values = append(f.values, x.Args[1])
		return &planner.Call{Func: "date_part", Args: x.Args, DataType: catalog.Double, Null: true}
	case slices.Contains(roundings, x.Func):
		return f.number(x.Args[0])
	default:
		return f.call(x, catalog.Double)
	}
}

var (
	roundings  = []string{"round", "trunc", "floor", "ceil"}
	arithmetic = []string{"+", "-", "*", "/", "abs"}
)

// mayBeInfinite reports whether e is an exact number that is infinite if a date, timestamp or interval is.
func mayBeInfinite(e planner.Expr) bool {
	switch x := e.(type) {
	case *planner.Cast:
		return (arrow.IsDecimal(x.DataType.ID()) || coltype.IsNumeric(x.DataType)) && mayBeInfinite(x.Arg)
	case *planner.Call:
		if !arrow.IsDecimal(x.DataType.ID()) && x.DataType.ID() != arrow.INT64 && !coltype.IsNumeric(x.DataType) {
			return false
		}
		return ExtractsGrowingField(x) || slices.Contains(roundings, x.Func) && mayBeInfinite(x.Args[0]) ||
			slices.Contains(arithmetic, x.Func) && slices.ContainsFunc(x.Args, mayBeInfinite)
	}
	return false
}

// extractsInfinity reports whether a call is such a field of an infinite constant. Folded to NULL, it would hide the
// infinity from an infinityNode.
func extractsInfinity(c *planner.Call) bool {
	if !ExtractsGrowingField(c) {
		return false
	}
	l, constant := c.Args[1].(*planner.Literal)
	if !constant {
		return false
	}
	v, err := ConstVector(l, 1)
	return err == nil && timefn.HasInfinity(v)
}

// InfinityOf is planner.ErrorOf for the rows in which e is NULL only because its type has no infinity. A comparison with
// e may be true for them. It returns nil if there are no such rows.
func InfinityOf(e planner.Expr) planner.Expr {
	if !mayBeInfinite(e) {
		return nil
	}
	var f floatForm
	f.number(e)
	marked := planner.When{Cond: planner.OrNull(f.isInfinite()), Then: planner.BoolLiteral(true)}
	return &planner.Case{Whens: []planner.When{marked}, Else: &planner.Literal{DataType: catalog.Boolean}, DataType: catalog.Boolean}
}

// ExtractsGrowingField reports whether a call is an extract whose result may be infinite, but whose type has no infinity.
func ExtractsGrowingField(x *planner.Call) bool {
	if x.Func != "extract" && x.Func != "extract_fraction" || coltype.IsNumeric(x.DataType) {
		return false
	}
	l, constant := x.Args[0].(*planner.Literal)
	if !constant {
		return false
	}
	name, _ := l.Value.(string)
	return timefn.CanBeInfinite(name, x.Args[1].Type())
}
