package planner

import "skein/planner/internal/logical"

// Barrier is a security barrier: of the expressions above it, only leakproof conditions may run on the rows that its
// input removes. See [logical.Barrier].
type Barrier = logical.Barrier
