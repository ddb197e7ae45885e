package rowstore

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// SameBytes reports whether values i and j are both NULL or have the same representation.
func (c *Column) SameBytes(i, j int) bool {
	switch {
	case c.IsNull(i) || c.IsNull(j):
		return c.IsNull(i) == c.IsNull(j)
	case c.width > 0:
		return bytes.Equal(c.fixed[i*c.width:][:c.width], c.fixed[j*c.width:][:c.width])
	case c.isText():
		return bytes.Equal(c.BytesAt(i), c.BytesAt(j))
	case c.typ.ID() == arrow.LIST:
		x, y := c.startOf(i), c.startOf(j)
		for x < c.ends[i] && y < c.ends[j] && c.kids[0].SameBytes(int(x), int(y)) {
			x, y = x+1, y+1
		}
		return x == c.ends[i] && y == c.ends[j]
	}
	return !slices.ContainsFunc(c.kids, func(field *Column) bool { return !field.SameBytes(i, j) })
}
