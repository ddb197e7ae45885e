package listfn

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar"
	"skein/internal/types/arrowtype"
	"skein/sqlstate"
)

// These functions make the entries of a map from a list of keys and a list of values. MapEntries refuses a repeated key.
// MergedEntries gives it the place of its first occurrence and the value of its last.
const (
	MapEntries    = "map of lists"
	MergedEntries = "merged map of lists"
)

func init() {
	result := scalar.ResultRule{Name: "array", Of: func(args []arrow.DataType) (arrow.DataType, error) {
		return arrowtype.EntriesOf(elementType(args[0]), elementType(args[1])), nil
	}}
	for _, name := range []string{MapEntries, MergedEntries} {
		build := lists(func(c *call, b *columnar.Builder, i int) error { return entries(c, b, i, name == MergedEntries) })
		scalar.Register(&scalar.Function{Name: name, Internal: true, Gate: compat.NestedFileTypes, Doc: "The entries of a map.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.List, scalar.List}, Result: result, Make: build, Match: matchEach}}})
	}
}

func entries(c *call, b *columnar.Builder, i int, merges bool) error {
	keys, from, to := c.list(0, i)
	values, first, end := c.list(1, i)
	if end-first != to-from {
		return sqlstate.New(sqlstate.InvalidParameter, "a map needs a value for each key, but has %d keys and %d values", to-from, end-first)
	}
	if err := c.sorted.load(c.Frame, 0, i); err != nil {
		return err
	}
	if len(c.sorted.entries) < to-from {
		return sqlstate.New(sqlstate.InvalidParameter, "a key of a map is NULL")
	}
	for at := from; at < to; at++ {
		key := c.keyOf(keys, at)
		if c.sorted.find(key) != at {
			continue
		}
		last := c.sorted.findLast(key)
		if last != at && !merges {
			return sqlstate.New(sqlstate.InvalidParameter, "a map has the same key twice")
		}
		if err := cmp.Or(b.Child(0).AppendRow(keys, at), b.Child(1).AppendRow(values, first+last-from)); err != nil {
			return err
		}
		b.EndValue()
		if err := c.Fits(0); err != nil {
			return err
		}
	}
	return nil
}

// findLast returns the row of the last element with a key that the list has.
func (s *sortedList) findLast(key []byte) int {
	after, _ := slices.BinarySearchFunc(s.entries, key, func(e entry, key []byte) int { return cmp.Or(bytes.Compare(s.key(e), key), -1) })
	return int(s.entries[after-1].at)
}
