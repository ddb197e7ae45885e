package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

// Holistic describes a function that needs all rows of a group. The operator collects the
// rows, and applies DISTINCT, FILTER and ORDER BY.
type Holistic struct {
	// Concatenates means that a result is as large as its arguments together. The operator
	// then bounds the size of each result and of each batch.
	Concatenates bool
	// Selects means that Emit needs only the rows of a few ranks, so it accepts a Selector.
	Selects bool
	// CountsValues means that one row may stand for several with the same value. Emit must then read Groups.Counts.
	CountsValues bool
	// Supports reports whether Emit handles these physical types.
	Supports func(args []arrow.DataType, result arrow.DataType) bool
	// Emit writes one result per group.
	Emit func(groups Groups, out *columnar.Vector) error
	// Ranks, if not nil, returns a function that computes results as Emit does, from values that the caller selects.
	Ranks func() RankFunc
}

// RankFunc appends the result of a group of n rows to a vector from ResetVector. nth returns a row of args[0] with the
// value of a rank; only its last two results are valid. The other arguments are in row direct.
type RankFunc func(args []*rowstore.Column, direct int32, n int, nth func(rank int) int32, out *columnar.Vector) error

// resultIs returns a Holistic.Supports for a function that handles all accepted types.
func resultIs(rule TypeRule) func([]arrow.DataType, arrow.DataType) bool {
	return func(args []arrow.DataType, result arrow.DataType) bool {
		public := make([]arrow.DataType, len(args))
		for i, dt := range args {
			public[i] = catalog.PublicType(dt)
		}
		return arrow.TypeEqual(rule(public), catalog.PublicType(result))
	}
}

// Groups holds the collected rows of consecutive groups.
type Groups struct {
	// Args are the stored arguments, one column per parameter.
	Args []*rowstore.Column
	// Order lists rows of Args by group. Within a group they follow ORDER BY.
	Order []int32
	// Offsets delimit the groups in Order. There is one more offset than there are groups.
	Offsets []int32
	// Counts has, for the first rows of Args, how many rows each stands for. Any other row stands for itself.
	Counts []int64
	// Selector, if not nil, finds rows by rank. Order then does not follow ORDER BY.
	Selector Selector
	// Account is charged for large results.
	Account *mem.Account
}

// Selector finds rows by their rank in ORDER BY.
type Selector interface {
	// Load sets the rows to select from, and about how many distant ranks will be asked for.
	Load(rows []int32, ranks int) error
	// Nth returns the row of a rank, from 0.
	Nth(rank int) int32
}

func (g *Groups) len() int { return len(g.Offsets) - 1 }

// rows returns the rows of group i.
func (g *Groups) rows(i int) []int32 { return g.Order[g.Offsets[i]:g.Offsets[i+1]] }

// allRows returns the rows of all groups.
func (g *Groups) allRows() []int32 { return g.Order[g.Offsets[0]:g.Offsets[g.len()]] }

// count returns how many rows a row of Args stands for.
func (g *Groups) count(row int32) int {
	if int(row) < len(g.Counts) {
		return int(g.Counts[row])
	}
	return 1
}
