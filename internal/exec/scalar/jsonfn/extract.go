package jsonfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
)

func init() {
	field, element, path := writes(extractField), writes(extractElement), writes(extractPath)
	for _, f := range []*scalar.Function{
		operator("->", "The JSON field with a key, or the element at an index from 0. A negative index counts from the end.",
			form(json, field, json, text), form(json, element, json, integer),
			form(jsonb, field, jsonb, text), form(jsonb, element, jsonb, integer)),
		operator("->>", "A JSON field or element as text.",
			form(text, field, json, text), form(text, element, json, integer),
			form(text, field, jsonb, text), form(text, element, jsonb, integer)),
		operator("#>", "The JSON value at a path of keys and indexes.",
			form(json, path, json, texts), form(jsonb, path, jsonb, texts)),
		operator("#>>", "The JSON value at a path, as text.",
			form(text, path, json, texts), form(text, path, jsonb, texts)),
	} {
		f.MayBeNull = true
		f.Properties = scalar.PropagatesNulls | scalar.NeverFails
	}
	for _, dt := range bothTypes {
		name := dt.String()
		declare(name+"_extract_path", "The value at a path of keys and indexes.", variadic(form(dt, path, dt, text))).MayBeNull = true
		declare(name+"_extract_path_text", "The value at a path, as text.", variadic(form(text, path, dt, text))).MayBeNull = true
		declare(name+"_typeof", "One of object, array, string, number, boolean and null.", form(text, writes(typeOf), dt)).With(scalar.NeverFails)
		declare(name+"_array_length", "The number of elements of a JSON array.", form(integer, computes(arrayLength), dt)).
			With(scalar.PropagatesNulls | scalar.OftenFails)
	}
}

// content returns v as a value of type dt: unchanged for a JSON type, and otherwise as
// text. The result is nil for SQL NULL.
func content(v jsondoc.Value, dt arrow.DataType) ([]byte, error) {
	switch {
	case !v.Exists():
		return nil, nil
	case coltype.IsJSON(dt):
		return v.Raw(), nil
	case v.Kind() == jsondoc.Null:
		return nil, nil
	}
	return v.Text()
}

// emit makes v the result of row i.
func (c *call) emit(dst []byte, i int, v jsondoc.Value) ([]byte, error) {
	value, err := content(v, c.Out.Type)
	if value == nil && err == nil {
		return c.null(dst, i)
	}
	return append(dst, value...), err
}

func extractField(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.ParseTop(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	return c.emit(dst, i, v.Field(c.bytes(1, i)))
}

func extractElement(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.ParseTop(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	return c.emit(dst, i, follow(v, subscriptStep(c.Args[0].Type, scalar.IntArg(c.Args[1], i))))
}

func extractPath(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.Parse(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	path, err := c.readPath(c.Args[1:], i)
	if err != nil {
		return dst, err
	}
	for _, element := range path {
		v = child(v, element)
	}
	return c.emit(dst, i, v)
}

// child follows one path element, which is an index for an array and a key for an object.
func child(v jsondoc.Value, element []byte) jsondoc.Value {
	if !v.Exists() || element == nil {
		return jsondoc.Value{}
	}
	if v.Kind() == jsondoc.Array {
		if index, ok := arrayIndex(element); ok {
			return v.Element(index)
		}
	}
	return v.Field(element)
}

func typeOf(c *call, dst []byte, i int) ([]byte, error) {
	return append(dst, jsondoc.KindOf(c.bytes(0, i)).String()...), nil
}

func arrayLength(c *call, i int) (int32, error) {
	v, err := c.doc.ParseTop(c.bytes(0, i))
	if err != nil {
		return 0, err
	}
	return int32(v.Len()), c.need(jsondoc.Array, v.Raw())
}
