// Package zonemap prunes the parts of files by their bounds, and estimates their statistics.
package zonemap

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/source"
	"skein/internal/types/datum"
)

// Map has the bounds of all parts of a file set. It stores them by column, so a column without
// bounds takes no memory. It is immutable.
type Map struct {
	schema  *arrow.Schema
	rows    []int64 // by part
	columns []column
}

// column has the bounds of one column. Each member ends at the last part that needs it.
type column struct {
	flags  []flags
	holds  []func(any) bool
	ranges *columnar.Vector // two rows per part
}

type flags struct{ bounded, noNulls, allNull bool }

// bounds is what is known of a column in a part. See source.Bounds.
type bounds struct {
	flags
	holds  func(any) bool
	ranges *columnar.Vector
	first  int // the part's first row of ranges
}

// The rows of a range.
const (
	minimum = 0
	maximum = 1
)

// extremes returns the range of bounded values in literal form.
func (b bounds) extremes() (low, high any) {
	return datum.At(b.ranges, b.first+minimum), datum.At(b.ranges, b.first+maximum)
}

func (z *Map) bounds(part, column int) bounds {
	c := &z.columns[column]
	b := bounds{ranges: c.ranges, first: 2 * part}
	if part < len(c.flags) {
		b.flags = c.flags[part]
	}
	if part < len(c.holds) {
		b.holds = c.holds[part]
	}
	return b
}

// Assumed sizes in memory.
const (
	columnBytes = 256
	flagsBytes  = 3
	holdsBytes  = 128
)

// Bytes estimates the memory of the Map.
func (z *Map) Bytes() int {
	bytes := 8 * len(z.rows)
	for _, c := range z.columns {
		if bytes += columnBytes + flagsBytes*len(c.flags) + holdsBytes*len(c.holds); c.ranges != nil {
			bytes += len(c.ranges.Data) + 4*len(c.ranges.Offsets)
		}
	}
	return bytes
}

// New returns the Map of parts whose bounds follow a schema.
func New(schema *arrow.Schema, parts []source.Part) *Map {
	b := NewBuilder(schema)
	b.Add(parts)
	return b.Finish()
}

// Builder collects the parts of a Map.
type Builder struct {
	z      Map
	ranges []*columnar.Builder // by column
}

// NewBuilder returns a Builder for parts whose bounds follow a schema.
func NewBuilder(schema *arrow.Schema) *Builder {
	return &Builder{Map{schema: schema, columns: make([]column, schema.NumFields())}, make([]*columnar.Builder, schema.NumFields())}
}

// Add copies the bounds of further parts.
func (b *Builder) Add(parts []source.Part) {
	for _, p := range parts {
		part := len(b.z.rows)
		b.z.rows = append(b.z.rows, p.Rows)
		for i, known := range p.Bounds[:min(len(p.Bounds), len(b.ranges))] {
			c := &b.z.columns[i]
			if f := (flags{known.Range != nil && b.addRange(part, i, known.Range), known.NoNulls, known.AllNull}); f != (flags{}) {
				c.flags = appendAt(c.flags, part, f)
			}
			if known.Holds != nil {
				c.holds = appendAt(c.holds, part, known.Holds)
			}
		}
	}
}

// addRange reports false if the column's vector cannot take the range, which then prunes nothing.
func (b *Builder) addRange(part, column int, both *columnar.Vector) bool {
	if b.ranges[column] == nil {
		var err error
		b.ranges[column], err = columnar.NewBuilder(catalog.PhysicalType(b.z.schema.Field(column).Type))
		if err != nil {
			return false
		}
	}
	ranges := b.ranges[column]
	for ranges.Len() < 2*part {
		ranges.AppendNull()
	}
	return ranges.AppendRow(both, minimum) == nil && ranges.AppendRow(both, maximum) == nil
}

// appendAt pads all with zero values up to a position, and appends a value there.
func appendAt[T any](all []T, at int, value T) []T {
	return append(append(all, make([]T, at-len(all))...), value)
}

// Finish returns the Map. The Builder must not be used afterwards.
func (b *Builder) Finish() *Map {
	z := b.z
	for i, ranges := range b.ranges {
		if ranges != nil {
			z.columns[i].ranges = ranges.Finish()
		}
	}
	return &z
}
