package arrayfn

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
	array, element := scalar.List, scalar.Same
	first := oneDimensional("array_position", integer)
	scalar.Register(
		&scalar.Function{Name: "array_position", NonStrict: true, Doc: "The first subscript of a value, optionally from a start; NULL if it is absent. NULL can be searched for.",
			Overloads: []scalar.Overload{
				form(first, makePosition, array, element),
				form(first, searching((*search).position), array, element, scalar.Int4),
			}},
		&scalar.Function{Name: "array_positions", NonStrict: true, Doc: "All subscripts of a value.",
			Overloads: []scalar.Overload{form(oneDimensional("array_positions", integers), searching((*search).positions), array, element)}},
		&scalar.Function{Name: "array_remove", NonStrict: true, Doc: "Removes every occurrence of a value.",
			Overloads: []scalar.Overload{form(oneDimensional("array_remove", sameArray), searching((*search).replace), array, element)}},
		&scalar.Function{Name: "array_replace", NonStrict: true, Doc: "Replaces every occurrence of the first value with the second.",
			Overloads: []scalar.Overload{form(sameArray, searching((*search).replace), array, element, element)}},
	)
	operator := func(name, doc string, build maker) *scalar.Function {
		return &scalar.Function{Name: name, Infix: true, Properties: scalar.NeverFails, Doc: doc,
			Overloads: []scalar.Overload{operatorForm(scalar.Returns(catalog.Boolean), build, array, array)}}
	}
	contains := form(oneDimensional("contains", scalar.Returns(catalog.Boolean)), searching((*search).contains), array, element)
	contains.Match = func(args []arrow.DataType) []arrow.DataType {
		if args[0].ID() != arrow.LIST {
			return nil // an untyped argument is text
		}
		return match(contains.Params, args)
	}
	scalar.Extend(scalar.ArrayFamily,
		&scalar.Function{Name: "contains", Doc: "For an array, whether it has the element.", Overloads: []scalar.Overload{contains}},
		operator("@>", "The left array has every element of the right one.", containment(0, true)),
		operator("<@", "The right array has every element of the left one.", containment(1, true)),
		operator("&&", "The arrays have an element in common.", containment(1, false)),
	)
}

// search looks for the second argument among the leaves of the first. NULL matches NULL.
type search struct {
	f           *kernel.Frame
	wanted, key []byte
}

func searching(row func(s *search, b *columnar.Builder, i int) error) maker {
	return func(*kernel.CallSite) (kernel.Func, error) {
		s := &search{}
		return func(f *kernel.Frame) error {
			s.f = f
			wanted := vec.Widen(f.Args[1])
			return f.Build(func(b *columnar.Builder, i int) error {
				if f.Args[0].IsNull(i) {
					return nil
				}
				s.wanted = vec.AppendKey(s.wanted[:0], wanted, i)
				return cmp.Or(row(s, b, i), pause(f, i))
			})
		}, nil
	}
}

// pause checks for cancellation after a row with a long array. A constant array is read
// again for each row, so the size of a batch does not bound the work.
func pause(f *kernel.Frame, i int) error {
	if max(length(f.Args[0], i, 1), length(f.Args[1], i, 1)) < 64 {
		return nil
	}
	return f.Interrupted()
}

func (s *search) matches(leaves *columnar.Vector, at int) bool {
	s.key = vec.AppendKey(s.key[:0], leaves, at)
	return bytes.Equal(s.key, s.wanted)
}

func (s *search) position(b *columnar.Builder, i int) error {
	args := s.f.Args
	from, to := args[0].Elements(i)
	at := from
	if len(args) > 2 && from < to {
		if args[2].IsNull(i) {
			return sqlstate.New(sqlstate.NullValueNotAllowed, "the start of array_position must not be NULL")
		}
		at += max(scalar.IntArg(args[2], i)-1, 0)
	}
	for ; at < to; at++ {
		if s.matches(args[0].Children[0], at) {
			columnar.AppendFixed(b, int32(at-from+1))
			break
		}
	}
	return nil
}

func (s *search) contains(b *columnar.Builder, i int) error {
	v, found := s.f.Args[0], false
	for at, to := v.Elements(i); at < to && !found; at++ {
		found = s.matches(v.Children[0], at)
	}
	columnar.AppendFixed(b, found)
	return nil
}

func (s *search) positions(b *columnar.Builder, i int) error {
	v := s.f.Args[0]
	from, to := v.Elements(i)
	for at := from; at < to; at++ {
		if s.matches(v.Children[0], at) {
			columnar.AppendFixed(b.Child(0), int32(at-from+1))
			if err := s.f.Fits(0); err != nil {
				return err
			}
		}
	}
	b.EndValue()
	return nil
}

// replace substitutes the third argument for each match, or nothing if there is none.
func (s *search) replace(b *columnar.Builder, i int) error { return s.replaceIn(b, s.f.Args[0], i, i) }

func (s *search) replaceIn(b *columnar.Builder, v *columnar.Vector, row, i int) (err error) {
	switch list := v.Type.ID() == arrow.LIST; {
	case list && !v.IsNull(row):
		for at, to := v.Elements(row); at < to && err == nil; at++ {
			err = s.replaceIn(b.Child(0), v.Children[0], at, i)
		}
		b.EndValue()
	case list || !s.matches(v, row):
		err = b.AppendRow(v, row)
	case len(s.f.Args) > 2:
		err = cmp.Or(b.AppendRow(s.f.Args[2], i), s.f.Fits(0))
	}
	return err
}

// leafSet holds the sorted keys of the leaves of one array, without NULLs.
type leafSet struct {
	data, probe []byte
	keys        [][]byte
}

func (s *leafSet) load(f *kernel.Frame, v *columnar.Vector, row int) (err error) {
	leaves := 0
	_ = eachRun(v, row, func(_ *columnar.Vector, from, to int) error {
		leaves += to - from
		return nil
	})
	s.keys, err = kernel.WithRoom(f, s.keys[:0], leaves)
	if err != nil {
		return err
	}
	s.data, err = kernel.WithRoom(f, s.data[:0], vec.KeyBytes(v, row, row+1))
	if err != nil {
		return err
	}
	_ = eachLeaf(v, row, func(leaves *columnar.Vector, at int) error {
		if start := len(s.data); !leaves.IsNull(at) {
			s.data = vec.AppendKey(s.data, leaves, at)
			s.keys = append(s.keys, s.data[start:])
		}
		return nil
	})
	slices.SortFunc(s.keys, bytes.Compare)
	return nil
}

func (s *leafSet) has(leaves *columnar.Vector, at int) bool {
	s.probe = vec.AppendKey(s.probe[:0], leaves, at)
	_, found := slices.BinarySearchFunc(s.keys, s.probe, bytes.Compare)
	return found
}

// containment tests whether the argument at ordinal outer has all leaves of the other
// argument, or any of them.
func containment(outer int, all bool) maker {
	return func(*kernel.CallSite) (kernel.Func, error) {
		var set leafSet
		return func(f *kernel.Frame) error {
			out, loaded := kernel.FixedOut[bool](f), false
			return f.Each(func(i int) error {
				if !loaded {
					if err := set.load(f, f.Args[outer], i); err != nil {
						return err
					}
					loaded = f.Args[outer].Const
				}
				out[i] = all
				return cmp.Or(pause(f, i), eachLeaf(f.Args[1-outer], i, func(leaves *columnar.Vector, at int) error {
					if out[i] == all {
						out[i] = set.has(leaves, at)
					}
					return nil
				}))
			})
		}, nil
	}
}
