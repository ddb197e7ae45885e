package mem

import "skein/internal/base/fastpath"

// A profile gives each operator a budget of its own, which all its parts and helpers share. That budget therefore also
// collects the operator's fast paths.

// NotePath records that the owner of an account has taken a fast path. It is cheap enough to call for each batch.
func NotePath(a *Account, path fastpath.Set) {
	if a != nil {
		NoteBudgetPath(a.budget, path)
	}
}

// NoteBudgetPath is NotePath for an operator without an account.
func NoteBudgetPath(b *Budget, path fastpath.Set) {
	if b != nil && Paths(b)&path == 0 {
		b.paths.Or(uint32(path))
	}
}

// Paths returns the fast paths that were noted for the accounts of a budget.
func Paths(b *Budget) fastpath.Set { return fastpath.Set(b.paths.Load()) }
