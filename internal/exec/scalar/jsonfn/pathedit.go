package jsonfn

import (
	"skein/internal/base/jsondoc"
	"skein/sqlstate"
)

// action is what a pathEdit does at the end of its path.
type action uint8

// The actions from setValue on add a missing last key or element.
const (
	deleteValue action = iota
	replaceValue
	setValue
	insertBefore
	insertAfter
	assignValue // also creates missing parents, and pads arrays with null
)

// pathEdit is a change to one place in a jsonb document.
type pathEdit struct {
	c      *call
	action action
	path   [][]byte
	value  []byte
}

// apply appends the edited document.
func (e *pathEdit) apply(dst, document []byte) ([]byte, error) {
	v, err := e.c.doc.Parse(document)
	switch {
	case err != nil:
		return dst, err
	case v.Kind().Scalar():
		return dst, invalidArgument("cannot change a path in a JSON scalar") // An UPDATE may change a column that its role cannot read.
	case e.action < setValue && !v.First().Exists():
		return append(dst, document...), nil
	}
	for level, element := range e.path {
		if err := e.check(v, level); err != nil {
			return dst, err
		}
		next, last := child(v, element), level == len(e.path)-1
		switch {
		case next.Exists() && last:
			return e.change(dst, v, next)
		case next.Exists():
			v = next
			continue
		case e.action == assignValue, last && e.action >= setValue && !v.Kind().Scalar():
			return e.add(dst, v, level)
		}
		break
	}
	return append(dst, document...), nil
}

// check fails if the path's element at level cannot apply to v.
func (e *pathEdit) check(v jsondoc.Value, level int) error {
	switch element := e.path[level]; {
	case element == nil:
		return sqlstate.New(nullNotAllowed, "path element %d is NULL", level+1)
	case e.action == assignValue && v.Kind().Scalar():
		return invalidArgument("cannot assign to subscript %d: its parent is a JSON scalar", level+1)
	case v.Kind() == jsondoc.Array:
		if _, ok := arrayIndex(element); !ok {
			return sqlstate.New(sqlstate.InvalidText, "path element %d applies to an array, but %.40q is not an integer", level+1, element)
		}
	}
	return nil
}

// change edits an existing value.
func (e *pathEdit) change(dst []byte, parent, target jsondoc.Value) ([]byte, error) {
	if e.action == deleteValue {
		return e.c.without(dst, parent, func(_, value jsondoc.Value) bool { return value == target })
	}
	if (e.action == insertBefore || e.action == insertAfter) && parent.Kind() == jsondoc.Object {
		return dst, invalidArgument("cannot insert the existing key %.40q", e.path[len(e.path)-1]).WithHint("Use jsonb_set to replace its value.")
	}
	before, after := target.Around()
	if dst = append(dst, before...); e.action == insertAfter {
		dst = append(append(dst, target.Raw()...), ',')
	}
	if dst = append(dst, e.value...); e.action == insertBefore {
		dst = append(append(dst, ','), target.Raw()...)
	}
	return append(dst, after...), nil
}

// add gives parent the missing child that the path names at level.
func (e *pathEdit) add(dst []byte, parent jsondoc.Value, level int) (_ []byte, err error) {
	before, after := parent.Around()
	raw, index := parent.Raw(), 0
	if parent.Kind() == jsondoc.Array {
		index, _ = arrayIndex(e.path[level])
	}
	dst = append(dst, before...)
	switch {
	case index < 0 && e.action == assignValue:
		return dst, invalidArgument("subscript %d is before the start of the array: %d", level+1, index)
	case index < 0 && parent.First().Exists():
		dst = append(append(append(dst, '['), e.value...), ',')
		return append(append(dst, raw[1:]...), after...), nil
	}
	dst = jsondoc.Separate(append(dst, raw[:len(raw)-1]...), ",")
	if parent.Kind() == jsondoc.Object {
		dst, err = e.c.appendString(dst, e.path[level])
		dst = append(dst, ':')
	} else if e.action == assignValue {
		dst, err = e.c.repeat(dst, "null,", index-parent.Len())
	}
	if err == nil {
		dst, err = e.nest(dst, e.path[level+1:])
	}
	return append(append(dst, raw[len(raw)-1]), after...), err
}

// nest appends the value inside new arrays and objects, one for each path element.
func (e *pathEdit) nest(dst []byte, path [][]byte) (_ []byte, err error) {
	if len(path) == 0 {
		return append(dst, e.value...), nil
	}
	index, ok := arrayIndex(path[0])
	if !ok {
		if dst, err = e.c.appendString(append(dst, '{'), path[0]); err != nil {
			return dst, err
		}
		dst, err = e.nest(append(dst, ':'), path[1:])
		return append(dst, '}'), err
	}
	if dst, err = e.c.repeat(append(dst, '['), "null,", index); err == nil {
		dst, err = e.nest(dst, path[1:])
	}
	return append(dst, ']'), err
}
