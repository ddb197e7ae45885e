package planner

import "skein/planner/internal/logical"

// Barrier keeps the expressions above it from the rows that its input removes. See [logical.Barrier].
type Barrier = logical.Barrier
