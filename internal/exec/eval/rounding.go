package eval

import (
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numericvec"
	"skein/planner"
)

// roundingNode rounds exact arithmetic with constants to an integer, as floor(extract(epoch FROM at) / 300) does.
// fused computes that in one integer division, and general computes each step of a batch that fused refuses.
type roundingNode struct {
	operand        letValue
	fused, general node
}

func (n *roundingNode) typ() arrow.DataType { return n.general.typ() }

func (n *roundingNode) eval(b *columnar.Batch, sel []int32) (_ *columnar.Vector, err error) {
	n.operand.v, err = n.operand.source.eval(b, sel)
	if err != nil {
		return nil, err
	}
	v, err := n.fused.eval(b, sel)
	if errors.Is(err, kernel.ErrNotFused) {
		return n.general.eval(b, sel)
	}
	return v, err
}

// rounding compiles an expression that suits a roundingNode. It returns nil for another.
func (c *compiler) rounding(e planner.Expr) (_ node, err error) {
	arg, mode := roundedArgument(e)
	if arg == nil {
		return nil, nil
	}
	operand, steps, general := constantSteps(arg, true)
	if len(steps) == 0 && !coltype.IsNumeric(operand.Type()) { // Decimals have such a kernel of their own.
		return nil, nil
	}
	n := &roundingNode{}
	n.operand.source, err = c.compile(operand)
	if err != nil {
		return nil, err
	}
	whole := &callNode{fn: scalar.Call{Kernel: kernel.RoundSteps(steps, mode)}, args: []node{&n.operand}, dt: catalog.BigInt}
	n.fused, err = convert(whole, catalog.BigInt, e.Type())
	if err != nil {
		return nil, err
	}
	outer := c.values
	defer func() { c.values = outer }()
	c.values = []*letValue{&n.operand}
	switch x := withArgument(e, 0, general).(type) { // compile would come here again.
	case *planner.Call:
		n.general, err = c.call(x)
	case *planner.Cast:
		n.general, err = c.cast(x)
	}
	c.nodes = append(c.nodes, n.fused, n.general)
	return n, err
}

var roundModes = map[string]kernel.RoundMode{
	"floor": kernel.RoundFloor, "ceil": kernel.RoundCeil, "trunc": kernel.RoundTruncate, "round": kernel.RoundHalfAway,
}

// roundedArgument returns the decimal or numeric that e rounds to an integer, or nil.
func roundedArgument(e planner.Expr) (planner.Expr, kernel.RoundMode) {
	switch x := e.(type) {
	case *planner.Call:
		if mode, rounds := roundModes[x.Func]; rounds && len(x.Args) == 1 && hasPlaces(x.Args[0].Type()) {
			return x.Args[0], mode
		}
	case *planner.Cast:
		if scalar.KindOf(x.DataType).IsInteger() && hasPlaces(x.Arg.Type()) {
			return x.Arg, kernel.RoundHalfAway
		}
	}
	return nil, 0
}

func hasPlaces(dt arrow.DataType) bool { return arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt) }

func isExact(dt arrow.DataType) bool { return hasPlaces(dt) || scalar.KindOf(dt).IsInteger() }

// constantSteps splits e into an operand and the steps that are applied to it. It also restates e as the body of a let
// expression whose value is the operand.
func constantSteps(e planner.Expr, mayDivide bool) (operand planner.Expr, steps []kernel.Step, body planner.Expr) {
	step, position, arg := lastStep(e)
	if arg == nil || step.Op == kernel.StepDivide && !mayDivide {
		return e, nil, planner.LetValue(0, e)
	}
	operand, steps, body = constantSteps(arg, false)
	return operand, append(steps, step), withArgument(e, position, body)
}

// lastStep describes e as a step on its argument at some position. arg is nil if e is no step.
func lastStep(e planner.Expr) (step kernel.Step, position int, arg planner.Expr) {
	step.Result = catalog.PhysicalType(e.Type())
	if declared, ok := step.Result.(*coltype.NumericType); !hasPlaces(step.Result) || ok && declared.Precision != 0 {
		return step, 0, nil
	}
	switch x := e.(type) {
	case *planner.Cast:
		needsInfinity := coltype.IsNumeric(x.DataType) && mayBeInfinite(x.Arg) // See infinityNode.
		if isExact(x.Arg.Type()) && !needsInfinity {
			return step, 0, x.Arg
		}
	case *planner.Call:
		for i := 0; i < 2 && len(x.Args) == 2; i++ {
			if isExact(x.Args[i].Type()) && describeStep(&step, x.Func, x.Args[1-i], i == 1) {
				return step, i, x.Args[i]
			}
		}
	}
	return step, 0, nil
}

// describeStep sets the operation of a step, and reports whether the operator and its other argument make one.
func describeStep(step *kernel.Step, operator string, other planner.Expr, otherIsLeft bool) bool {
	l, constant := other.(*planner.Literal)
	if !constant || l.Value == nil || !isExact(l.DataType) {
		return false
	}
	v, err := ConstVector(l, 1)
	if err != nil {
		return false
	}
	step.Constant = numericvec.At(v, 0)
	switch {
	case operator == "+":
		step.Op = kernel.StepAdd
	case operator == "-" && otherIsLeft:
		step.Op = kernel.StepSubtractFrom
	case operator == "-":
		step.Op, step.Constant = kernel.StepAdd, step.Constant.Neg()
	case operator == "*":
		step.Op = kernel.StepMultiply
	case operator == "/" && !otherIsLeft:
		step.Op = kernel.StepDivide
	default:
		return false
	}
	_, small := step.Constant.Small()
	return small
}

// withArgument returns a copy of a call or a cast with another argument.
func withArgument(e planner.Expr, position int, arg planner.Expr) planner.Expr {
	if cast, ok := e.(*planner.Cast); ok {
		out := *cast
		out.Arg = arg
		return &out
	}
	out := *e.(*planner.Call)
	out.Args = slices.Clone(out.Args)
	out.Args[position] = arg
	return &out
}
