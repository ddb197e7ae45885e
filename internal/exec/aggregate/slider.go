package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// Sliding describes how a function follows the frames of a window, from the rows that enter and leave them.
type Sliding struct {
	// New prepares for any subsets of one group's rows. That group lacks the rows that the function skips.
	New func(Groups) (Slider, error)
	// Key, if not nil, sorts the rows by an argument before ORDER BY does. A NULL in it rules out the row.
	Key *SortKey
	// Distinct means that the Slider must get each value once, as if the call had DISTINCT.
	Distinct bool
	// OrderedFloats limits the Slider to the calls that have a float argument and ORDER BY. The others use partial states.
	OrderedFloats bool
}

// Serves reports whether the Slider computes a call. value is the type of the call's first argument.
func (s *Sliding) Serves(value arrow.DataType, ordered bool) bool {
	return s != nil && (!s.OrderedFloats || ordered && arrow.IsFloating(value.ID()))
}

// Slider computes a function over a changing subset of a group's rows.
type Slider interface {
	// Add adds the row at a position of Groups.Order, or removes it if count is -1. It may
	// return false if the last result still holds.
	Add(rank int, count int32) (changed bool)
	// AppendResult appends the result of the current rows to a vector from ResetVector. For a
	// nested result or a concatenation, that vector is empty.
	AppendResult(out *columnar.Vector) error
	Free()
}
