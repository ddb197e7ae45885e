package planner

import "skein/planner/internal/logical"

// NearestJoin pairs a left row with the nearest right row that satisfies a condition. See [logical.NearestJoin].
type NearestJoin = logical.NearestJoin
