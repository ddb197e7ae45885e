package logical

import "skein/catalog"

// The calls below let a plan evaluate an expression early, for rows that the query may
// still exclude, and raise its data error only for a row that remains. Like a let
// expression, they need no case in tree walks, and SQL text cannot name them.
const (
	// TolerateFunc takes a condition. It is true where that is true or fails, else false.
	TolerateFunc = "true_or_error"
	// SubqueryBoundFunc is TolerateFunc for a condition that holds the value of a subquery. It prints only its columns,
	// because the subquery may be part of a view whose tables the user may not read.
	SubqueryBoundFunc = "subquery_bound"
	// RecheckFunc takes a condition and returns its value. A TolerateFunc copy below has already removed the rows that
	// the condition rejects, so this call only raises errors.
	RecheckFunc = "recheck"
	// OrNullFunc returns its argument, or NULL where that fails.
	OrNullFunc = "null_on_error"
	// ErrorOfFunc returns the error of its argument as text, or NULL where it has none.
	ErrorOfFunc = "error_of"
	// UnlessErrorFunc takes a value and a result of ErrorOfFunc. It raises the error if
	// there is one, and returns the value otherwise.
	UnlessErrorFunc = "unless_error"
	// SpeculateFunc returns its argument, or NULL for any row that it chooses, and raises no error of any class. The plan
	// computes the argument again where it needs a value that is NULL. It needs the gate compat.SpeculatedExpressions.
	SpeculateFunc = "speculate"
)

// Tolerate returns a condition that cannot fail. It keeps the rows for which cond is true,
// and those for which it fails. The parts that cannot fail stay visible to other rewrites.
func Tolerate(cond Expr) Expr {
	if !CanFail(cond) {
		return cond
	}
	if c, ok := cond.(*Call); ok && (c.Func == "and" || c.Func == "or") {
		parts := split(c.Func, c, nil)
		for i, part := range parts {
			parts[i] = Tolerate(part)
		}
		return connected(c.Func, parts)
	}
	return &Call{Func: TolerateFunc, Args: []Expr{cond}, DataType: catalog.Boolean}
}

// Recheck returns the call of RecheckFunc.
func Recheck(cond Expr) Expr {
	return &Call{Func: RecheckFunc, Args: []Expr{cond}, DataType: catalog.Boolean, Null: cond.Nullable()}
}

// OrNull returns the call of OrNullFunc, or e if it cannot fail.
func OrNull(e Expr) Expr {
	if !CanFail(e) {
		return e
	}
	return &Call{Func: OrNullFunc, Args: []Expr{e}, DataType: e.Type(), Null: true}
}

// ErrorOf returns the call of ErrorOfFunc, or nil if e cannot fail.
func ErrorOf(e Expr) Expr {
	if !CanFail(e) {
		return nil
	}
	return &Call{Func: ErrorOfFunc, Args: []Expr{e}, DataType: catalog.Text, Null: true}
}

// UnlessError returns the call of UnlessErrorFunc, or value if failure is nil.
func UnlessError(value, failure Expr) Expr {
	if failure == nil {
		return value
	}
	return &Call{Func: UnlessErrorFunc, Args: []Expr{value, failure}, DataType: value.Type(), Null: value.Nullable()}
}

// Speculate returns the call of SpeculateFunc.
func Speculate(e Expr) Expr {
	return &Call{Func: SpeculateFunc, Args: []Expr{e}, DataType: e.Type(), Null: true}
}

// ArgumentOf returns the first argument of a call of function, and nil for another
// expression.
func ArgumentOf(function string, e Expr) Expr {
	if c, ok := e.(*Call); ok && c.Func == function {
		return c.Args[0]
	}
	return nil
}
