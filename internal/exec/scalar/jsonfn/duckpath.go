package jsonfn

import (
	"bytes"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	overloads := func(result arrow.DataType) (all []scalar.Overload) {
		for _, dt := range []arrow.DataType{text, json, jsonb} {
			all = append(all, form(result, writes(duckExtract), dt, text), form(result, writes(duckExtract), dt, integer))
		}
		return all
	}
	declare("json_extract", "The value at a path such as '$.a[0]' or '/a/0', or at one key or index, as in DuckDB.", overloads(json)...).MayBeNull = true
	declare("json_extract_string", "The result of json_extract as text. A string loses its quotes.", overloads(text)...).MayBeNull = true
}

func duckExtract(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.Parse(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	if c.Args[1].Type.ID() == arrow.INT32 {
		v = v.Element(scalar.IntArg(c.Args[1], i))
	} else if v, err = followDuckPath(v, c.bytes(1, i)); err != nil {
		return dst, err
	}
	if v.Exists() && !v.Kind().Scalar() {
		return compact(dst, v, false)
	}
	return c.emit(dst, i, v)
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// followDuckPath follows a path that starts with $, a JSON Pointer, or a single key.
func followDuckPath(v jsondoc.Value, path []byte) (jsondoc.Value, error) {
	switch {
	case len(path) == 0:
		return v, nil
	case path[0] == '$':
		return followDollarPath(v, path)
	case path[0] != '/':
		return v.Field(path), nil
	}
	for element := range bytes.SplitSeq(path[1:], []byte("/")) {
		if bytes.IndexByte(element, '~') >= 0 {
			element = []byte(pointerEscapes.Replace(string(element)))
		}
		v = child(v, element)
	}
	return v, nil
}

// followDollarPath follows the steps .key, ."key", [n], [-n] and [#-n]. It checks the
// whole path, also if the value is missing.
func followDollarPath(v jsondoc.Value, path []byte) (jsondoc.Value, error) {
	for rest := path[1:]; len(rest) > 0; {
		var step []byte
		at, ok, kind := rest, false, jsondoc.Object
		switch {
		case len(rest) > 1 && (rest[1] == '*' || rest[0] == '.' && rest[1] == '.'):
			return v, sqlstate.New(sqlstate.FeatureNotSupported, "a wildcard in the JSON path %q is not supported", path).
				WithHint("Use json_array_elements or json_each.")
		case bytes.HasPrefix(rest, []byte(`."`)):
			step, rest, ok = bytes.Cut(rest[2:], []byte(`"`))
		case rest[0] == '.':
			end := bytes.IndexAny(rest[1:], ".[") + 1
			if end == 0 {
				end = len(rest)
			}
			step, rest, ok = rest[1:end], rest[end:], end > 1
		case rest[0] == '[':
			step, rest, ok = bytes.Cut(rest[1:], []byte("]"))
			if bytes.HasPrefix(step, []byte("#-")) {
				step = step[1:]
			}
			_, isIndex := arrayIndex(step)
			kind, ok = jsondoc.Array, ok && isIndex
		}
		if !ok {
			return v, invalidArgument("invalid JSON path %q at %q", path, at).WithHint(`Write a path such as '$.a[0]."b c"'.`)
		}
		if v.Exists() && v.Kind() != kind {
			v = jsondoc.Value{}
		}
		v = child(v, step)
	}
	return v, nil
}
