package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

// Holistic describes a function that needs all rows of a group. The operator collects the
// rows, and applies DISTINCT and ORDER BY. The binder refuses such a function over a window.
type Holistic struct {
	// KeepsNulls also collects the rows whose first argument is NULL. It rules out FILTER.
	KeepsNulls bool
	// Concatenates means that a result is as large as its arguments together. The operator
	// then bounds the size of each result and of each batch.
	Concatenates bool
	// Supports reports whether Emit handles these physical types.
	Supports func(args []arrow.DataType, result arrow.DataType) bool
	// Emit writes one result per group.
	Emit func(groups Groups, out *columnar.Vector) error
}

// Groups holds the collected rows of consecutive groups.
type Groups struct {
	// Args are the stored arguments, one column per parameter.
	Args []*rowstore.Column
	// Order lists rows of Args by group. Within a group they follow ORDER BY.
	Order []int32
	// Offsets delimit the groups in Order. There is one more offset than there are groups.
	Offsets []int32
	// Account is charged for large results.
	Account *mem.Account
}

func (g *Groups) len() int { return len(g.Offsets) - 1 }

// rows returns the rows of group i.
func (g *Groups) rows(i int) []int32 { return g.Order[g.Offsets[i]:g.Offsets[i+1]] }

// allRows returns the rows of all groups.
func (g *Groups) allRows() []int32 { return g.Order[g.Offsets[0]:g.Offsets[g.len()]] }
