package jsonfn

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	for _, p := range []struct {
		symbol, name, doc string
		right             arrow.DataType
		test              func(c *call, i int) (bool, error)
		properties        scalar.Properties // of the operator
	}{
		{"@>", "jsonb_contains", "Whether the first jsonb value contains the second.", jsonb, containment(0, 1), scalar.NeverFails},
		{"<@", "jsonb_contained", "Whether the second jsonb value contains the first.", jsonb, containment(1, 0), scalar.NeverFails},
		{"?", "jsonb_exists", "Whether a string is a top-level key or array element.", text, existence(false), scalar.NeverFails},
		{"?|", "jsonb_exists_any", "Whether any of the strings is a top-level key or array element.", texts, existence(false), 0},
		{"?&", "jsonb_exists_all", "Whether all of the strings are top-level keys or array elements.", texts, existence(true), 0},
	} {
		o := form(boolean, computes(p.test), jsonb, p.right)
		operator(p.symbol, p.doc, o).With(p.properties)
		declare(p.name, p.doc, o)
	}
	valid := computes(isJSON)
	declare("json_valid", "Whether the text is valid JSON.", form(boolean, valid, text), form(boolean, valid, json), form(boolean, valid, jsonb))
	lowered("is_json", "Implements IS JSON. The arguments are the text, the kind and WITH UNIQUE KEYS.", form(boolean, valid, text, text, boolean))
	lowered("json_unique_keys", "Implements JSON(... WITH UNIQUE KEYS). It fails if an object has a duplicate key.",
		form(json, writes(func(c *call, dst []byte, i int) ([]byte, error) {
			if _, err := c.doc.Parse(c.bytes(0, i)); err != nil {
				return dst, err
			}
			return append(dst, c.bytes(0, i)...), c.requireUniqueKeys()
		}), json))
}

// requireUniqueKeys fails if the parsed document has a duplicate key.
func (c *call) requireUniqueKeys() error {
	key, found, err := c.doc.DuplicateKey()
	if found {
		return sqlstate.New(duplicateKey, "duplicate JSON object key %.60q", key)
	}
	return err
}

func isJSON(c *call, i int) (bool, error) {
	v, err := c.doc.Parse(c.bytes(0, i))
	if err == nil && c.flag(2, i) {
		err = c.requireUniqueKeys()
	}
	if sqlstate.CodeOf(err) == sqlstate.ProgramLimitExceeded {
		return false, err
	}
	if err != nil || len(c.Args) == 1 {
		return err == nil, nil
	}
	kind := string(c.bytes(1, i))
	return kind == "any" || kind == v.Kind().String() || kind == "scalar" && v.Kind().Scalar(), nil
}

// existence tests for all or for any of the keys. It ignores NULL keys.
func existence(all bool) func(*call, int) (bool, error) {
	return func(c *call, i int) (bool, error) {
		keys, err := c.readPath(c.Args[1:], i)
		if err != nil {
			return false, err
		}
		v, err := c.doc.ParseTop(c.bytes(0, i))
		for _, key := range keys {
			if err != nil || key != nil && hasKey(v, key) != all {
				return !all, err
			}
			err = c.step()
		}
		return all, err
	}
}

func hasKey(v jsondoc.Value, key []byte) bool {
	if v.Kind() == jsondoc.Object {
		return v.Field(key).Exists()
	}
	for e := v.First(); e.Exists(); e = e.Next() {
		if e.IsString(key) {
			return true
		}
	}
	return v.IsString(key)
}

// containment tests whether the argument outer contains the argument inner.
func containment(outer, inner int) func(*call, int) (bool, error) {
	return func(c *call, i int) (bool, error) {
		a, err := c.doc.Parse(c.bytes(outer, i))
		if err != nil {
			return false, err
		}
		b, err := c.other.Parse(c.bytes(inner, i))
		if err != nil {
			return false, err
		}
		if a.Kind() == jsondoc.Array && b.Kind().Scalar() { // allowed at the top level only
			return c.anyContains(a, b)
		}
		return c.contains(a, b)
	}
}

func (c *call) contains(a, b jsondoc.Value) (bool, error) {
	if err := c.step(); err != nil || a.Kind() != b.Kind() {
		return false, err
	}
	switch b.Kind() {
	case jsondoc.Array:
		for e := b.First(); e.Exists(); e = e.Next() {
			if found, err := c.anyContains(a, e); !found {
				return false, err
			}
		}
	case jsondoc.Object:
		have := a.First() // both objects have their keys in the same order
		for want := b.First(); want.Exists(); want = want.NextKey() {
			for have.Exists() && !bytes.Equal(have.Raw(), want.Raw()) {
				have = have.NextKey()
			}
			if !have.Exists() {
				return false, nil
			}
			if found, err := c.contains(have.Next(), want.Next()); !found {
				return false, err
			}
		}
	default:
		return jsondoc.EqualScalars(a, b), nil
	}
	return true, nil
}

// anyContains reports whether an element of the array contains v.
func (c *call) anyContains(array, v jsondoc.Value) (found bool, err error) {
	for e := array.First(); e.Exists() && !found && err == nil; e = e.Next() {
		found, err = c.contains(e, v)
	}
	return found, err
}
