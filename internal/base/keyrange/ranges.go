// Package keyrange describes rows by ranges of one integer column.
//
// A table that was loaded in the order of a column has each range of that column in one tablet. Storage reports those
// ranges as Runs. The planner derives a Map from them, by which exchanges route rows, and a Set for each scan.
//
// In a Map and in a Set, NULL belongs to the first range.
package keyrange

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// Supports reports whether a column of a type can be divided into ranges.
func Supports(dt arrow.DataType) bool { return dt.ID() == arrow.INT32 || dt.ID() == arrow.INT64 }

// Bounds divide the integers into len(Bounds)+1 ranges. Each bound is the least key of the range after it.
type Bounds []int64

// Ascending reports whether each bound exceeds the one before, which all other methods require.
func (b Bounds) Ascending() bool {
	for i := 1; i < len(b); i++ {
		if b[i] <= b[i-1] {
			return false
		}
	}
	return true
}

// Find returns the number of the range that has a key.
func (b Bounds) Find(key int64) int {
	at, found := slices.BinarySearch(b, key)
	if found {
		at++
	}
	return at
}

// Holds reports whether the range with a number has a key.
func (b Bounds) Holds(at int, key int64) bool {
	return (at == 0 || b[at-1] <= key) && (at == len(b) || key < b[at])
}

// Map assigns every key to one partition. It is immutable.
type Map struct {
	Bounds Bounds
	Owners []int32 // the partition of each range
}

// Valid reports whether the map is well formed for a number of partitions.
func (m *Map) Valid(partitions int) bool {
	return m.Bounds.Ascending() && len(m.Owners) == len(m.Bounds)+1 && slices.Min(m.Owners) >= 0 && int(slices.Max(m.Owners)) < partitions
}

// Equal reports whether two maps are the same. Either may be nil.
func (m *Map) Equal(other *Map) bool {
	return m == other || m != nil && other != nil && slices.Equal(m.Bounds, other.Bounds) && slices.Equal(m.Owners, other.Owners)
}

// Of returns the keys of one partition.
func (m *Map) Of(partition int32) Set {
	s := Set{First: m.Owners[0] == partition}
	for i, bound := range m.Bounds {
		if (m.Owners[i] == partition) != (m.Owners[i+1] == partition) {
			s.Bounds = append(s.Bounds, bound)
		}
	}
	return s
}

// Set has every other range of its bounds.
type Set struct {
	Bounds Bounds
	First  bool // it has the first range, and so NULL
}

// HasRange reports whether the set has the range with a number.
func (s Set) HasRange(at int) bool { return s.First == (at%2 == 0) }

// Complement returns the set of all other keys.
func (s Set) Complement() Set { return Set{s.Bounds, !s.First} }

// Filter selects the rows of a table that have a key of the Set in a column.
type Filter struct {
	Column int // ordinal in the table
	Set
}
