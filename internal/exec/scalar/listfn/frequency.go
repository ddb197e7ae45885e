package listfn

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// The functions that count equal elements. Only DuckDB's dialect calls them.
const (
	Histogram   = "list histogram"
	ByFrequency = "list by frequency"
)

func init() {
	entries := scalar.ResultRule{Name: "array", Of: func(args []arrow.DataType) (arrow.DataType, error) {
		key := arrow.Field{Name: "key", Type: elementType(args[0]), Nullable: true}
		return arrow.ListOf(arrow.StructOf(key, arrow.Field{Name: "value", Type: catalog.BigInt, Nullable: true})), nil
	}}
	scalar.Register(
		&scalar.Function{Name: Histogram, Internal: true, Gate: compat.Functions7, MayBeNull: true, Overloads: only(entries, rows(histogram), list),
			Doc: "The distinct elements in ascending order, each with its count. NULL if all are NULL."},
		&scalar.Function{Name: ByFrequency, Internal: true, Gate: compat.Functions7, MayBeNull: true, Overloads: only(sameList, rows(byFrequency), list),
			Doc: "The distinct elements, with the most frequent one first. NULL if all are NULL."},
	)
}

// frequency has the row of an element, and the number of elements that are equal to it.
type frequency struct{ at, count uint32 }

// countElements fills c.frequencies, in ascending order of the elements.
func (c *call) countElements(i int) (err error) {
	s := &c.sorted
	if err := s.load(c.Frame, 0, i); err != nil {
		return err
	}
	c.frequencies, err = kernel.WithRoom(c.Frame, c.frequencies[:0], len(s.entries))
	if err != nil {
		return err
	}
	for k, e := range s.entries {
		if k == 0 || !bytes.Equal(s.key(e), s.key(s.entries[k-1])) {
			c.frequencies = append(c.frequencies, frequency{at: e.at})
		}
		c.frequencies[len(c.frequencies)-1].count++
	}
	return nil
}

func histogram(c *call, b *columnar.Builder, i int) error {
	if err := c.countElements(i); err != nil || len(c.frequencies) == 0 {
		return err
	}
	entries := b.Child(0)
	for _, f := range c.frequencies {
		if err := entries.Child(0).AppendRow(c.Args[0].Children[0], int(f.at)); err != nil {
			return err
		}
		columnar.AppendFixed(entries.Child(1), int64(f.count))
		entries.EndValue()
	}
	b.EndValue()
	return nil
}

func byFrequency(c *call, b *columnar.Builder, i int) error {
	if err := c.countElements(i); err != nil || len(c.frequencies) == 0 {
		return err
	}
	slices.SortStableFunc(c.frequencies, func(x, y frequency) int { return cmp.Compare(y.count, x.count) })
	for _, f := range c.frequencies {
		if err := b.Child(0).AppendRow(c.Args[0].Children[0], int(f.at)); err != nil {
			return err
		}
	}
	b.EndValue()
	return nil
}
