package planner

import "skein/planner/internal/logical"

// Barrier is a security barrier: of the expressions above it, only leakproof conditions may run on the rows that its
// input removes. See [logical.Barrier].
type Barrier = logical.Barrier

// Leakproof reports whether e has no effect and raises no error. See [logical.Leakproof].
func Leakproof(e Expr) bool { return logical.Leakproof(e) }
