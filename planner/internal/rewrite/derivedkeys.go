package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
)

// dropDerivedKeys removes the keys that tell no rows apart. A group key that is constant, or an
// expression of other keys, is computed once per group. A join key that is the same constant in both
// inputs is dropped.
func dropDerivedKeys(root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		switch n := n.(type) {
		case *logical.Aggregate:
			return withoutDerivedGroupKeys(n)
		case *logical.Join:
			return withoutConstantJoinKeys(n)
		}
		return n
	})
}

func withoutDerivedGroupKeys(a *logical.Aggregate) logical.Node {
	if len(a.GroupBy) < 2 {
		return a
	}
	below, exprs := underProjection(a.Input)
	// By column of below: the position in a.GroupBy of a key that repeats it, or -1.
	keyOf := slices.Repeat([]int{-1}, logical.OutputWidth(below))
	derived := make([]logical.Expr, len(a.GroupBy)) // over below
	for i, g := range a.GroupBy {
		if l := constantOf(a.Input, g); l != nil {
			derived[i] = l
		} else if c, ok := exprs[g].(*logical.Column); ok && logical.IdenticalIfEqual(c.DataType) {
			keyOf[c.Index] = i
		}
	}
	isOpen := func(e logical.Expr) bool { c, ok := e.(*logical.Column); return ok && keyOf[c.Index] < 0 }
	out, position := &logical.Aggregate{Input: a.Input, Calls: a.Calls, Partial: a.Partial}, make([]int, len(a.GroupBy))
	for i, g := range a.GroupBy {
		if _, plain := exprs[g].(*logical.Column); !plain && derived[i] == nil && !logical.IsVolatile(exprs[g]) && !logical.Contains(exprs[g], isOpen) {
			derived[i] = exprs[g]
		}
		// One key stays, because an aggregate without keys has a row even for no input.
		if derived[i] == nil || i == len(a.GroupBy)-1 && len(out.GroupBy) == 0 {
			derived[i], position[i], out.GroupBy = nil, len(out.GroupBy), append(out.GroupBy, g)
		}
	}
	if len(out.GroupBy) == len(a.GroupBy) {
		return a
	}
	grouped := columnExprs(logical.OutputFields(out))
	for i, e := range derived {
		derived[i] = grouped[position[i]]
		if e != nil {
			derived[i] = logical.MapColumns(e, func(c *logical.Column) logical.Expr { return grouped[position[keyOf[c.Index]]] })
		}
	}
	return projectedAs(out, append(derived, grouped[len(out.GroupBy):]...), logical.OutputFields(a))
}

// projectedAs projects n to expressions, which get the names and the nullability of fields.
func projectedAs(n logical.Node, exprs []logical.Expr, fields []arrow.Field) logical.Node {
	names := fieldNames(fields)
	out := logical.NewProject(n, exprs, names)
	if sameFields(logical.OutputFields(out), fields) {
		return out
	}
	return &logical.Project{Input: out, Exprs: columnExprs(fields), Names: names}
}

func withoutConstantJoinKeys(j *logical.Join) logical.Node {
	if len(j.On) < 2 {
		return j
	}
	on := slices.DeleteFunc(slices.Clone(j.On), func(k logical.JoinKey) bool {
		left := constantOf(j.Left, k.Left)
		if left == nil || left.Value == nil {
			return false
		}
		right := constantOf(j.Right, k.Right)
		return right != nil && logical.EqualExpr(left, right)
	})
	if len(on) == len(j.On) || len(on) == 0 {
		return j
	}
	out := *j
	out.On = on
	return &out
}

// constantOf returns the value that a column has in all rows of n, or nil. It leaves out the columns
// by which a table is partitioned, because keys that include those need no exchange.
func constantOf(n logical.Node, column int) *logical.Literal {
	switch n := n.(type) {
	case *logical.Scan:
		if !slices.Contains(n.Table.Partitioning.Columns, n.Projection[column]) {
			return requiredValue(n.Filter, column)
		}
	case *logical.Filter:
		if l := requiredValue(n.Predicate, column); l != nil {
			return l
		}
		return constantOf(n.Input, column)
	case *logical.Project:
		switch e := n.Exprs[column].(type) {
		case *logical.Literal:
			return e
		case *logical.Column:
			return constantOf(n.Input, e.Index)
		}
	case *logical.Aggregate:
		if column < len(n.GroupBy) {
			return constantOf(n.Input, n.GroupBy[column])
		}
	case *logical.Join:
		width := logical.OutputWidth(n.Left)
		if column < width && keepsLeft(n.Kind) {
			return constantOf(n.Left, column)
		}
		if column >= width && (n.Kind == logical.InnerJoin || n.Kind == logical.CrossJoin) {
			return constantOf(n.Right, column-width)
		}
	}
	return nil
}

// requiredValue returns the only value of a column for which a condition can be true, or nil.
func requiredValue(cond logical.Expr, column int) *logical.Literal {
	for _, part := range logical.Conjuncts(cond) {
		args := operandsOf("=", part)
		for i := range args {
			c, isColumn := args[i].(*logical.Column)
			l, isLiteral := args[1-i].(*logical.Literal)
			if isColumn && isLiteral && c.Index == column && l.Value != nil && arrow.TypeEqual(c.DataType, l.DataType) && logical.IdenticalIfEqual(c.DataType) {
				return l
			}
		}
	}
	return nil
}

func fieldNames(fields []arrow.Field) []string {
	names := make([]string, len(fields))
	for i := range fields {
		names[i] = fields[i].Name
	}
	return names
}
