package jsonfn

import (
	"bytes"
	"strconv"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
)

func init() {
	forDuckDB("json_valid", "Whether a text is JSON.", form(boolean, computes(func(c *call, i int) (byte, error) {
		_, malformed := c.doc.Parse(c.bytes(0, i))
		return kernel.BoolToByte(malformed == nil), nil
	}), text))
	forDuckDB("json_type", "DuckDB's name of the type of a JSON value.", form(text, writes(duckType), json))
	forDuckDB("json_keys", "The keys of an object. Other values have none.", form(texts, func(c *call) error {
		return c.List(func(keys *columnar.Builder, i int) error {
			if document := c.bytes(0, i); jsondoc.KindOf(document) == jsondoc.Object {
				return c.expand(keys, document, jsondoc.Object)
			}
			return nil
		})
	}, json))
	forDuckDB("json_array_length", "The number of elements of an array. Other values have none.", form(integer, computes(func(c *call, i int) (int32, error) {
		v, err := c.doc.ParseTop(c.bytes(0, i))
		if err != nil || v.Kind() != jsondoc.Array {
			return 0, err
		}
		return int32(v.Len()), nil
	}), json))
	forDuckDB("json_pretty", "The document as indented text.", form(text, writes(pretty), json))
	forDuckDB("json_contains", "Whether a document, or any value in it, contains another document.", form(boolean, computes(duckContains), json, json))
}

var duckTypes = map[jsondoc.Kind]string{
	jsondoc.Null: "NULL", jsondoc.String: "VARCHAR", jsondoc.Boolean: "BOOLEAN", jsondoc.Array: "ARRAY", jsondoc.Object: "OBJECT",
}

func duckType(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.ParseTop(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	return append(dst, duckTypeName(v)...), nil
}

func duckTypeName(v jsondoc.Value) string {
	if v.Kind() != jsondoc.Number {
		return duckTypes[v.Kind()]
	}
	if bytes.ContainsAny(v.Raw(), ".eE") {
		return "DOUBLE"
	}
	if v.Raw()[0] == '-' {
		if _, err := strconv.ParseInt(string(v.Raw()), 10, 64); err == nil {
			return "BIGINT"
		}
	} else if _, err := strconv.ParseUint(string(v.Raw()), 10, 64); err == nil {
		return "UBIGINT"
	}
	return "DOUBLE"
}

func duckContains(c *call, i int) (byte, error) {
	whole, err := c.doc.Parse(c.bytes(0, i))
	if err != nil {
		return 0, err
	}
	part, err := c.other.Parse(c.bytes(1, i))
	if err != nil {
		return 0, err
	}
	found, err := c.containsAnywhere(whole, part)
	return kernel.BoolToByte(found), err
}

func (c *call) containsAnywhere(whole, part jsondoc.Value) (found bool, err error) {
	if found, err = c.containsHere(whole, part); whole.Kind().Scalar() {
		return found, err
	}
	for v := whole.First(); v.Exists() && !found && err == nil; v = v.Next() {
		if whole.Kind() == jsondoc.Object {
			v = v.Next()
		}
		found, err = c.containsAnywhere(v, part)
	}
	return found, err
}

// containsHere reports whether whole has all members or elements of part, or equals a scalar part.
func (c *call) containsHere(whole, part jsondoc.Value) (found bool, err error) {
	if err = c.step(); err != nil || !whole.Exists() || whole.Kind() != part.Kind() {
		return false, err
	}
	switch found = true; part.Kind() {
	case jsondoc.String:
		s, err := part.Text()
		return whole.IsString(s), err
	case jsondoc.Object:
		for k := part.First(); k.Exists() && found && err == nil; k = k.NextKey() {
			var member jsondoc.Value
			if member, err = c.memberNamed(whole, k); err == nil {
				found, err = c.containsHere(member, k.Next())
			}
		}
	case jsondoc.Array:
		for wanted := part.First(); wanted.Exists() && found && err == nil; wanted = wanted.Next() {
			found = false
			for v := whole.First(); v.Exists() && !found && err == nil; v = v.Next() {
				found, err = c.containsHere(v, wanted)
			}
		}
	default:
		found = jsondoc.EqualScalars(whole, part)
	}
	return found, err
}
