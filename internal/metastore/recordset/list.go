package recordset

import (
	"cmp"
	"slices"
)

// List keeps a sorted slice in step with a Set. The zero value is ready to use.
type List[K cmp.Ordered, V comparable, E any] struct {
	cursor Cursor[K, V]
	list   []E
}

// Of returns the elements that show makes of the values of a Set, without those for which it returns false. The
// slice is immutable, and stays the same one until an element changes. All calls must pass the same arguments.
func (l *List[K, V, E]) Of(s *Set[K, V], key func(E) K, show func(V) (E, bool)) []E {
	element := func(v V) (e E, shown bool) {
		if v == *new(V) {
			return e, false
		}
		return show(v)
	}
	var next []E
	rest, changes := l.list, l.cursor.Advance(s)
	for i, c := range changes {
		_, had := element(c.Was)
		e, has := element(c.Now)
		if !had && !has {
			continue
		}
		if next == nil {
			next = make([]E, 0, len(rest)+len(changes)-i)
		}
		at, _ := slices.BinarySearchFunc(rest, c.Key, func(e E, k K) int { return cmp.Compare(key(e), k) })
		if next, rest = append(next, rest[:at]...), rest[at:]; had {
			rest = rest[1:]
		}
		if has {
			next = append(next, e)
		}
	}
	if next != nil {
		l.list = slices.Clip(append(next, rest...))
		if len(l.list) == 0 {
			l.list = nil
		}
	}
	return l.list
}

// Itself shows each value as it is.
func Itself[V any](v V) (V, bool) { return v, true }

// Pointee shows what each value points to.
func Pointee[E any](v *E) (E, bool) { return *v, true }
