package planner

import "skein/planner/internal/logical"

// Barrier is a security barrier: expressions above it never see the rows that its input removes. See [logical.Barrier].
type Barrier = logical.Barrier
