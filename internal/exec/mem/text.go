package mem

import (
	"math"

	"skein/sqlstate"
)

// MaxText is the most bytes that one function call may add to its text argument.
const MaxText = 64 << 20

// ValueLimit returns the maximum size of one computed value. That is half of the node's
// budget, but at least MaxText and below 2 GiB.
func ValueLimit(b *Budget) int {
	root := b.root()
	if root == nil {
		return math.MaxInt32
	}
	return int(max(MaxText, min(root.limit/2, math.MaxInt32)))
}

// ValueTooLarge returns the error for a value that exceeds limit.
func ValueTooLarge(what string, limit int) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s exceeds %s, the limit for one value", what, formatBytes(int64(limit))).
		WithHint("Compute a shorter value. The limit is half of node_memory, which follows memory_limit, and at most 2 GiB.")
}
