package logical

import "skein/internal/exec/aggregate"

// ConstantColumn returns the expression of an output column of n, if that has one value during a statement, or else nil.
func ConstantColumn(n Node, column int) Expr {
	switch n := n.(type) {
	case *Project:
		e := n.Exprs[column]
		if c, ok := e.(*Column); ok {
			return ConstantColumn(n.Input, c.Index)
		}
		if !HasColumns(e) && !IsVolatile(e) {
			return e
		}
	case *Filter:
		return ConstantColumn(n.Input, column)
	case *Window:
		if column < OutputWidth(n.Input) {
			return ConstantColumn(n.Input, column)
		}
	}
	return nil
}

// IsPlainQuantile reports whether a call of n is an exact quantile of all values, at constant fractions.
func (n *Aggregate) IsPlainQuantile(c AggCall) bool {
	if aggregate.Get(c.Func).Selection == nil || c.Distinct || len(c.OrderBy) != 1 || c.OrderBy[0].Column != c.Arg {
		return false
	}
	return len(c.Args) == 0 || ConstantColumn(n.Input, c.Args[0]) != nil
}
