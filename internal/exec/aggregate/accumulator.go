package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Accumulator holds the state of one aggregate call for all groups, indexed by group id.
// It is not safe for concurrent use.
type Accumulator interface {
	// Reserve makes room for groups 0 to n-1. An out-of-memory error makes the operator
	// spill, so the existing groups must stay intact.
	Reserve(n int) error
	// Update adds the i-th selected row of b to group ids[i]. Nil ids mean group 0.
	Update(b *columnar.Batch, ids []int32) error
	// EmitState writes the partial states of groups [lo, hi), one vector per column of
	// Func.State. A merging accumulator must support it too, for spilling.
	EmitState(lo, hi int, out []*columnar.Vector)
	// EmitResult writes the results of groups [lo, hi). Update may be called again.
	EmitResult(lo, hi int, out *columnar.Vector) error
	// CanReturn reports whether EmitResult can write a physical type.
	CanReturn(dt arrow.DataType) bool
	// Free drops all groups and releases their memory. The accumulator can be used again.
	Free()
}

// Input describes the batches that an accumulator receives.
type Input struct {
	// Merge is true if the rows are partial states, and false if they are arguments.
	Merge bool
	// Columns are the ordinals of the arguments or of the state columns.
	Columns []int
	// Types are the physical types of Columns.
	Types []arrow.DataType
	// Order is the ORDER BY of the call, for a function with AppliesOrder.
	Order []SortKey
	// Account is charged for the memory of the groups.
	Account *mem.Account
}

// SortKey orders by one column of the input.
type SortKey struct {
	Column     int
	Descending bool
	NullsFirst bool
}

// BatchLimiter is an Accumulator whose states or results may be large.
type BatchLimiter interface {
	// BatchEnd returns the end, in (lo, hi], of the output batch that starts at group lo.
	BatchEnd(lo, hi int) (int, error)
}

// Picker is an Accumulator that keeps one or a few rows of each group.
type Picker interface {
	// WinningOrder returns the sort order in which the kept rows come first, if there is one.
	WinningOrder() (SortKey, bool)
}

// Invertible is an Accumulator whose states can be subtracted exactly. A window then
// computes each frame in constant time, from prefix sums.
type Invertible interface {
	// CombineFrames expects group i to hold only row first+i. It replaces the state of each
	// group by that of the row's frame. It calls frame in row order.
	CombineFrames(first int, frame FrameFunc) error
}

// FrameSlider is an Accumulator that computes frames which only move forward, each in
// amortized constant time and without subtraction.
type FrameSlider interface {
	// SlideFrames is like Invertible.CombineFrames. A frame must have at most one span, and
	// neither of its ends may move back.
	SlideFrames(first int, frame FrameFunc) error
}

// Cumulative is an Accumulator that computes running totals in place, a few rows at a time.
type Cumulative interface {
	// Accumulate merges each group from 1 on with the total before it, unless the group
	// starts a new total.
	Accumulate(starts []bool) error
	// KeepLast makes the last group the only one. It keeps the memory.
	KeepLast()
}

// keepLast returns a slice of only the last element of s, if there is one.
func keepLast[T any](s []T) []T { return s[:copy(s, s[max(len(s)-1, 0):])] }

// FrameFunc returns the window frame of a row. The result is valid until the next call.
type FrameFunc func(row int) ([]Span, error)

// Span is the rows [Start, End).
type Span struct{ Start, End int }

// forEachValue calls f with the physical position and the group of every
// selected non-null value; nil ids stand for group 0.
func forEachValue(v *columnar.Vector, b *columnar.Batch, ids []int32, f func(row int, id int32)) {
	n := b.Rows()
	for i := range n {
		row := vec.RowAt(b.Sel, i)
		if v.Valid != nil && v.IsNull(row) {
			continue
		}
		if v.Const {
			row = 0
		}
		id := int32(0)
		if ids != nil {
			id = ids[i]
		}
		f(row, id)
	}
}

// fixedAt is one value of a fixed-width vector.
func fixedAt[T any](v *columnar.Vector, row int) T {
	if v.Const {
		row = 0
	}
	return columnar.Values[T](v)[row]
}

// groupAt returns the group of the i-th selected row.
func groupAt(ids []int32, i int) int32 {
	if ids == nil {
		return 0
	}
	return ids[i]
}

var zeros [columnar.BatchRows]int32

// groupZero returns n zeros, which the caller must not change.
func groupZero(n int) []int32 {
	if n > len(zeros) {
		return make([]int32, n)
	}
	return zeros[:n]
}

// groupsOf returns the group of each selected row.
func groupsOf(b *columnar.Batch, ids []int32) []int32 {
	if ids == nil {
		return groupZero(b.Rows())
	}
	return ids
}

// positionsIn returns the physical position in v of each selected row.
func positionsIn(v *columnar.Vector, b *columnar.Batch) []int32 {
	if v.Const {
		return groupZero(b.Rows())
	}
	return vec.Rows(b.Sel, b.Len)
}

// NonNull leaves out the rows in which an argument is NULL. The zero value is ready.
type NonNull struct{ rows, ids []int32 }

// Select returns the selected rows in which v is not NULL, and their groups. The caller must not
// change them. They are valid until the next call.
func (s *NonNull) Select(v *columnar.Vector, b *columnar.Batch, ids []int32) (rows, groups []int32) {
	rows, groups = vec.Rows(b.Sel, b.Len), groupsOf(b, ids)
	if vec.AllNull(v) {
		return nil, nil
	}
	if v.Const || !vec.MayHaveNulls(v) {
		return rows, groups
	}
	s.rows, s.ids = vec.Resize(s.rows, len(rows)), vec.Resize(s.ids, len(rows))
	keptRows, keptIDs, valid, n := s.rows, s.ids[:len(s.rows)], v.Valid, 0
	for i, id := range groups[:len(rows)] {
		keptRows[n], keptIDs[n] = rows[i], id
		n += int(bitmap.At(valid, rows[i]))
	}
	return keptRows[:n], keptIDs[:n]
}

// positions is like Select, but returns physical positions in v.
func (s *NonNull) positions(v *columnar.Vector, b *columnar.Batch, ids []int32) (at, groups []int32) {
	if at, groups = s.Select(v, b, ids); v.Const {
		at = groupZero(len(at))
	}
	return at, groups[:len(at)]
}

// counts returns the physical positions in count, and the groups, of the rows whose partial sum is not NULL.
func (s *NonNull) counts(sum, count *columnar.Vector, b *columnar.Batch, ids []int32) (at, groups []int32) {
	if at, groups = s.Select(sum, b, ids); count.Const {
		at = groupZero(len(at))
	}
	return at, groups[:len(at)]
}
