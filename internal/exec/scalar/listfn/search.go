package listfn

import (
	"bytes"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
)

func init() {
	scalar.Register(
		&scalar.Function{Name: "list_contains", Aliases: []string{"list_has", "array_contains", "array_has"}, Doc: "Whether the list has the element.",
			Overloads: only(boolean, searching(contains), list, element)},
		&scalar.Function{Name: "list_position", Aliases: []string{"list_indexof"}, NonStrict: true, Doc: "The first position of an element; NULL if it is absent. NULL can be searched for.",
			Overloads: only(scalar.Returns(catalog.Integer), searching(position), list, element)},
		&scalar.Function{Name: "list_has_any", Aliases: []string{"array_has_any"}, Doc: "Whether the lists have an element in common. NULL elements are ignored.",
			Overloads: only(boolean, rows(hasAny), list, list)},
		&scalar.Function{Name: "list_has_all", Aliases: []string{"array_has_all"}, Doc: "Whether the first list has every element of the second. NULL elements are ignored.",
			Overloads: only(boolean, rows(hasAll), list, list)},
		&scalar.Function{Name: "list_distinct", Aliases: []string{"array_distinct"}, Doc: "The first occurrence of each element, without NULLs.",
			Overloads: only(sameList, rows(distinct), list)},
		&scalar.Function{Name: "list_intersect", Aliases: []string{"array_intersect"}, NonStrict: true, Doc: "The distinct elements of the first list that the second has too, without NULLs.",
			Overloads: only(sameList, rows(distinct), list, list)},
		&scalar.Function{Name: "list_unique", Aliases: []string{"array_unique"}, Doc: "The number of distinct elements, without NULLs.",
			Overloads: only(scalar.Returns(catalog.BigInt), rows(countDistinct), list)},
	)
}

// searching makes a kernel that looks for the second argument in the first. emit gets its position, or 0.
func searching(emit func(b *columnar.Builder, position int)) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		var wanted *columnar.Vector
		search, err := rows(func(c *call, b *columnar.Builder, i int) error {
			c.wanted = vec.AppendKey(c.wanted[:0], wanted, i)
			from, to := c.Args[0].Elements(i)
			for at := from; at < to; at++ {
				if bytes.Equal(c.keyOf(c.Args[0].Children[0], at), c.wanted) {
					emit(b, at-from+1)
					return nil
				}
			}
			emit(b, 0)
			return nil
		})(site)
		return func(f *kernel.Frame) error {
			wanted = vec.Widen(f.Args[1]) // The decimals in a list are always wide.
			return search(f)
		}, err
	}
}

// keyOf returns the key of an element. It is valid until the next call.
func (c *call) keyOf(elements *columnar.Vector, at int) []byte {
	c.key = vec.AppendKey(c.key[:0], elements, at)
	return c.key
}

func contains(b *columnar.Builder, position int) { columnar.AppendFixed(b, position > 0) }

func position(b *columnar.Builder, position int) {
	if position > 0 {
		columnar.AppendFixed(b, int32(position))
	}
}

// sortArguments sorts the first list, and the second if there is one.
func (c *call) sortArguments(i int) error {
	if err := c.sorted.load(c.Frame, 0, i); err != nil || len(c.Args) == 1 {
		return err
	}
	return c.other.load(c.Frame, 1, i)
}

// hasSome reports whether an element of the second list is present in the first, or else absent from it.
func (c *call) hasSome(i int, present bool) (bool, error) {
	if err := c.sortArguments(i); err != nil {
		return false, err
	}
	return slices.ContainsFunc(c.other.entries, func(e entry) bool { return (c.sorted.find(c.other.key(e)) >= 0) == present }), nil
}

func hasAny(c *call, b *columnar.Builder, i int) error {
	found, err := c.hasSome(i, true)
	columnar.AppendFixed(b, found)
	return err
}

func hasAll(c *call, b *columnar.Builder, i int) error {
	missing, err := c.hasSome(i, false)
	columnar.AppendFixed(b, !missing)
	return err
}

// distinct keeps the first occurrence of each element. With a second list, it keeps only elements of that.
func distinct(c *call, b *columnar.Builder, i int) (err error) {
	if c.Args[0].IsNull(i) {
		return nil
	}
	err = c.sortArguments(i)
	for elements, at, to := c.list(0, i); at < to && err == nil; at++ {
		if elements.Children != nil {
			c.key, err = kernel.WithRoom(c.Frame, c.key[:0], vec.KeyBytes(elements, at, at+1))
			if err != nil {
				return err
			}
		}
		if key := c.keyOf(elements, at); c.sorted.find(key) == at && (len(c.Args) == 1 || c.other.find(key) >= 0) {
			err = b.Child(0).AppendRow(elements, at)
		}
	}
	b.EndValue()
	return err
}

func countDistinct(c *call, b *columnar.Builder, i int) error {
	if err := c.sorted.load(c.Frame, 0, i); err != nil {
		return err
	}
	s, n := &c.sorted, int64(0)
	for k, e := range s.entries {
		if k == 0 || !bytes.Equal(s.key(e), s.key(s.entries[k-1])) {
			n++
		}
	}
	columnar.AppendFixed(b, n)
	return nil
}
