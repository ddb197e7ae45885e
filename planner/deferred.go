package planner

import "skein/planner/internal/logical"

// These calls defer the data errors of expressions. See [logical.TolerateFunc].
const (
	TolerateFunc    = logical.TolerateFunc
	RecheckFunc     = logical.RecheckFunc
	OrNullFunc      = logical.OrNullFunc
	ErrorOfFunc     = logical.ErrorOfFunc
	UnlessErrorFunc = logical.UnlessErrorFunc
	SpeculateFunc   = logical.SpeculateFunc
)

// CanFail reports whether some row may make e raise a data error. See [logical.CanFail].
func CanFail(e Expr) bool { return logical.CanFail(e) }

// Fragile reports whether e fails for ordinary values. See [logical.Fragile].
func Fragile(e Expr) bool { return logical.Fragile(e) }

// Tolerate returns a condition that also keeps the rows for which cond fails.
func Tolerate(cond Expr) Expr { return logical.Tolerate(cond) }

// Recheck marks a condition that only raises errors. See [logical.RecheckFunc].
func Recheck(cond Expr) Expr { return logical.Recheck(cond) }

// OrNull returns an expression that is e, or NULL where e fails.
func OrNull(e Expr) Expr { return logical.OrNull(e) }

// ErrorOf returns an expression for the error of e, or nil if e cannot fail.
func ErrorOf(e Expr) Expr { return logical.ErrorOf(e) }

// UnlessError returns an expression that raises failure, a result of ErrorOf, or else is value.
func UnlessError(value, failure Expr) Expr { return logical.UnlessError(value, failure) }

// TellsEqualsApart reports whether e may have unequal results for equal values of the
// leaves that input accepts, such as 0 and -0.
func TellsEqualsApart(e Expr, input func(Expr) bool) bool { return logical.TellsEqualsApart(e, input) }
