package logical

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// described is implemented by each node of this package, so that a tree walk needs no case per node type. Node is a
// released interface and cannot gain these methods.
type described interface {
	Node
	// fields returns the output columns.
	fields() []arrow.Field
	// passed returns the result of PassedColumns.
	passed() []int
	// exprs returns the node's own scalar expressions. None is nil.
	exprs() []Expr
	// with returns a copy with other inputs and expressions, as many as the node has.
	with(inputs []Node, exprs []Expr) Node
	// same reports whether another node is of the same kind and differs at most in its
	// inputs and expressions.
	same(other Node) bool
	// validate checks the subtree and returns its output columns.
	validate(v validator) ([]arrow.Field, error)
}

// OutputFields returns n.Schema().Fields() without building a schema. The caller must
// not modify the result.
func OutputFields(n Node) []arrow.Field {
	if d, ok := n.(described); ok {
		return d.fields()
	}
	return n.Schema().Fields()
}

// Computed stands in the result of PassedColumns for a column that no input has.
const Computed = -1

// PassedColumns returns, for each output column, the input column whose values it repeats,
// or Computed. The columns of all inputs are numbered in one sequence. An outer join may
// add NULLs to such a column.
func PassedColumns(n Node) []int {
	if d, ok := n.(described); ok {
		return d.passed()
	}
	return passing(0, OutputWidth(n))
}

// passing describes an output of the first input columns and then some computed ones.
func passing(first, computed int) []int {
	out := slices.Repeat([]int{Computed}, first+computed)
	for i := range first {
		out[i] = i
	}
	return out
}

// NodeExprs returns the scalar expressions of n, without those of its inputs.
func NodeExprs(n Node) []Expr {
	if d, ok := n.(described); ok {
		return d.exprs()
	}
	return nil
}

// Rebuild returns a copy of n with other inputs and expressions. They correspond to
// n.Inputs() and NodeExprs(n).
func Rebuild(n Node, inputs []Node, exprs []Expr) Node {
	if d, ok := n.(described); ok {
		return d.with(inputs, exprs)
	}
	return n
}

// WithInputs returns a copy of n with its inputs replaced. A projection merges with one
// below it.
func WithInputs(n Node, inputs []Node) Node {
	if p, ok := n.(*Project); ok {
		return NewProject(inputs[0], p.Exprs, p.Names)
	}
	return Rebuild(n, inputs, NodeExprs(n))
}

// WithInput is WithInputs for a unary node.
func WithInput(n, input Node) Node { return WithInputs(n, []Node{input}) }

// MapInputs returns a copy of n with each input replaced. It returns a leaf as it is.
func MapInputs(n Node, replace func(Node) Node) Node {
	inputs := slices.Clone(n.Inputs())
	if len(inputs) == 0 {
		return n
	}
	for i, in := range inputs {
		inputs[i] = replace(in)
	}
	return WithInputs(n, inputs)
}

// SameOperation reports whether two nodes do the same to their inputs.
func SameOperation(a, b Node) bool {
	d, ok := a.(described)
	return ok && d.same(b) && EqualExprs(d.exprs(), NodeExprs(b))
}

// Optional lists an expression that may be nil.
func Optional(e Expr) []Expr {
	if e == nil {
		return nil
	}
	return []Expr{e}
}

// Sole is the inverse of Optional.
func Sole(exprs []Expr) Expr {
	if len(exprs) == 0 {
		return nil
	}
	return exprs[0]
}

// Reshape divides exprs into rows as long as those of like.
func Reshape(exprs []Expr, like [][]Expr) [][]Expr {
	rows := make([][]Expr, len(like))
	for i, row := range like {
		rows[i], exprs = exprs[:len(row):len(row)], exprs[len(row):]
	}
	return rows
}
