package listfn

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/sqlstate"
)

func init() {
	text, positions := scalar.Text, scalar.Returns(arrow.ListOf(catalog.BigInt))
	scalar.Register(
		&scalar.Function{Name: "list_sort", Aliases: []string{"array_sort"}, Doc: "Sorts the elements, 'ASC' or 'DESC', with 'NULLS LAST' or 'NULLS FIRST'. The first of each is the default.",
			Overloads: []scalar.Overload{form(sameList, lists(sort), list), form(sameList, lists(sort), list, text), form(sameList, lists(sort), list, text, text)}},
		&scalar.Function{Name: "list_reverse_sort", Aliases: []string{"array_reverse_sort"}, Doc: "list_sort with 'DESC'.",
			Overloads: []scalar.Overload{form(sameList, lists(reverseSort), list), form(sameList, lists(reverseSort), list, text)}},
		&scalar.Function{Name: "list_grade_up", Aliases: []string{"array_grade_up"}, Doc: "The positions of the elements in the order of list_sort.",
			Overloads: []scalar.Overload{form(positions, lists(grade), list), form(positions, lists(grade), list, text), form(positions, lists(grade), list, text, text)}},
		&scalar.Function{Name: "list_mode", MayBeNull: true, Doc: "The most frequent element that is not NULL. Of several, the first one.",
			Overloads: only(itsElement, rows(mode), list)},
	)
}

// sortedList holds the elements of one list that are not NULL, in ascending order.
type sortedList struct {
	keys     []byte
	entries  []entry
	constant *columnar.Vector // the argument that is loaded, if all its rows are the same
}

// entry has the row of an element, and the bounds of its key.
type entry struct{ at, from, to uint32 }

func (s *sortedList) key(e entry) []byte { return s.keys[e.from:e.to] }

// load sorts the list in row i of an argument.
func (s *sortedList) load(f *kernel.Frame, arg, i int) (err error) {
	v := f.Args[arg]
	if s.constant == v {
		return nil
	}
	from, to := v.Elements(i)
	s.entries, err = kernel.WithRoom(f, s.entries[:0], to-from)
	if err != nil {
		return err
	}
	s.keys, err = kernel.WithRoom(f, s.keys[:0], vec.KeyBytes(v.Children[0], from, to))
	if err != nil {
		return err
	}
	if v.Const {
		s.constant = v
	}
	for at := from; at < to; at++ {
		if start := len(s.keys); !v.Children[0].IsNull(at) {
			s.keys = vec.AppendKey(s.keys, v.Children[0], at)
			s.entries = append(s.entries, entry{uint32(at), uint32(start), uint32(len(s.keys))})
		}
	}
	slices.SortFunc(s.entries, func(a, b entry) int { return cmp.Or(bytes.Compare(s.key(a), s.key(b)), cmp.Compare(a.at, b.at)) })
	return nil
}

// find returns the row of the first element with a key, or -1.
func (s *sortedList) find(key []byte) int {
	k, found := slices.BinarySearchFunc(s.entries, key, func(e entry, key []byte) int { return bytes.Compare(s.key(e), key) })
	if !found {
		return -1
	}
	return int(s.entries[k].at)
}

// option reads an optional argument that is one of two words, and reports whether it is the second.
func (c *call) option(arg, i int, usual, other string) (bool, error) {
	if arg >= len(c.Args) {
		return false, nil
	}
	word := c.Args[arg].BytesAt(i)
	if second := bytes.EqualFold(word, []byte(other)); second || bytes.EqualFold(word, []byte(usual)) {
		return second, nil
	}
	return false, sqlstate.New(sqlstate.InvalidParameter, "a list cannot be sorted with %.40q", word).WithHint("Write '%s' or '%s'.", usual, other)
}

func sort(c *call, b *columnar.Builder, i int) error {
	descending, err := c.option(1, i, "ASC", "DESC")
	if err != nil {
		return err
	}
	return c.appendSorted(b, i, descending, 2)
}

func reverseSort(c *call, b *columnar.Builder, i int) error { return c.appendSorted(b, i, true, 1) }

func (c *call) appendSorted(b *columnar.Builder, i int, descending bool, nullsArg int) error {
	nullsFirst, err := c.option(nullsArg, i, "NULLS LAST", "NULLS FIRST")
	elements, from, to := c.list(0, i)
	if err := c.sorted.load(c.Frame, 0, i); err != nil {
		return err
	}
	entries, first := c.sorted.entries, 0
	if nullsFirst {
		first = len(entries) - (to - from)
	}
	for k := first; k < first+to-from && err == nil; k++ {
		switch {
		case k < 0 || k >= len(entries):
			b.AppendNull()
		case descending:
			err = b.AppendRow(elements, int(entries[len(entries)-1-k].at))
		default:
			err = b.AppendRow(elements, int(entries[k].at))
		}
	}
	return err
}

func grade(c *call, b *columnar.Builder, i int) error {
	descending, err := c.option(1, i, "ASC", "DESC")
	nullsFirst, nullsErr := c.option(2, i, "NULLS LAST", "NULLS FIRST")
	elements, from, to := c.list(0, i)
	nulls := func(now bool) {
		for at := from; at < to && now; at++ {
			if elements.IsNull(at) {
				columnar.AppendFixed(b, int64(at-from+1))
			}
		}
	}
	if err := cmp.Or(c.Fits(8*(to-from)), c.sorted.load(c.Frame, 0, i)); err != nil {
		return err
	}
	s := &c.sorted
	entries := s.entries
	if descending { // Equal elements keep their order.
		reversed, err := kernel.WithRoom(c.Frame, c.other.entries[:0], len(entries))
		if err != nil {
			return err
		}
		c.other.entries = append(reversed, entries...)
		entries = c.other.entries
		slices.SortStableFunc(entries, func(x, y entry) int { return bytes.Compare(s.key(y), s.key(x)) })
	}
	nulls(nullsFirst)
	for _, e := range entries {
		columnar.AppendFixed(b, int64(int(e.at)-from+1))
	}
	nulls(!nullsFirst)
	return cmp.Or(err, nullsErr)
}

func mode(c *call, b *columnar.Builder, i int) error {
	if err := c.sorted.load(c.Frame, 0, i); err != nil {
		return err
	}
	s := &c.sorted
	var best entry
	most, start := 0, 0
	for k, e := range s.entries {
		if !bytes.Equal(s.key(e), s.key(s.entries[start])) {
			start = k
		}
		if count := k - start + 1; count > most || count == most && s.entries[start].at < best.at {
			best, most = s.entries[start], count
		}
	}
	if most == 0 {
		return nil
	}
	return b.AppendRow(c.Args[0].Children[0], int(best.at))
}
