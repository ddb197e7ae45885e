package logical

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
)

// Barrier passes on the rows of its input. The rows that the input removes are secret, so a rewrite
// moves nothing below the barrier but conditions that are Leakproof, and reads of JSON that cannot fail. Distribute drops the node.
type Barrier struct {
	Input Node
}

// Schema returns the input's schema.
func (n *Barrier) Schema() *arrow.Schema { return n.Input.Schema() }

// Inputs is the one input.
func (n *Barrier) Inputs() []Node { return []Node{n.Input} }

func (n *Barrier) fields() []arrow.Field { return OutputFields(n.Input) }

func (n *Barrier) passed() []int { return passing(OutputWidth(n.Input), 0) }

func (n *Barrier) exprs() []Expr { return nil }

func (n *Barrier) with(inputs []Node, _ []Expr) Node { return &Barrier{Input: inputs[0]} }

func (n *Barrier) same(other Node) bool {
	_, ok := other.(*Barrier)
	return ok
}

func (n *Barrier) validate(v validator) ([]arrow.Field, error) { return v.input(n.Input, "barrier") }

// HasBarrier reports whether a tree has a Barrier.
func HasBarrier(n Node) bool {
	_, ok := n.(*Barrier)
	return ok || slices.ContainsFunc(n.Inputs(), HasBarrier)
}

// WithoutBarriers removes the barriers from a tree. No rewrite may move an expression afterwards.
func WithoutBarriers(root Node) Node {
	if !HasBarrier(root) {
		return root
	}
	return MapNodes(root, func(n Node) Node {
		if b, ok := n.(*Barrier); ok {
			return b.Input
		}
		return n
	})
}

// Leakproof reports whether e tells nothing about a row but its result: it has no effect, and raises no
// error of any class. That is stricter than the opposite of CanFail. A concatenation can exceed a size
// limit, and a constant that fails shows that a row has reached it.
func Leakproof(e Expr) bool { return !Contains(e, mayLeak) }

// mayLeak looks at one operation, without its operands.
func mayLeak(e Expr) bool {
	switch e := e.(type) {
	case *Column, *Literal, *Param, *Case:
		return false
	case *InList:
		return isParsed(e.Arg)
	case *Cast:
		return isParsed(e.Arg) || !safeCast(e) || e.DataType.ID() == arrow.STRING && e.Arg.Type().ID() != arrow.STRING
	case *Call:
		properties := propertiesOf(e.Func)
		if properties.Has(scalar.LeakproofComparison) {
			return slices.ContainsFunc(e.Args, isParsed)
		}
		return !properties.Has(scalar.Leakproof)
	}
	return true
}

// isParsed reports whether comparing the values of e takes them apart.
func isParsed(e Expr) bool { return coltype.IsNested(e.Type()) || coltype.IsJSON(e.Type()) }
