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
		return c.emitCompact(dst, i, v.Element(scalar.IntArg(c.Args[1], i)))
	}
	if err := c.ReserveUpTo(parsedPathBytes * len(c.bytes(1, i))); err != nil {
		return dst, err
	}
	if v, err = followDuckPath(v, c.bytes(1, i)); err != nil {
		return dst, err
	}
	return c.emitCompact(dst, i, v)
}

// emitCompact is emit without the white space in arrays and objects.
func (c *call) emitCompact(dst []byte, i int, v jsondoc.Value) ([]byte, error) {
	if v.Exists() && !v.Kind().Scalar() {
		return compact(dst, v, false)
	}
	return c.emit(dst, i, v)
}

func followDuckPath(v jsondoc.Value, path []byte) (jsondoc.Value, error) {
	steps, err := appendDuckPath(make([]step, 0, 8), path)
	return follow(v, steps...), err
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// appendDuckPath reads a path that starts with $, a JSON Pointer, or a single key.
func appendDuckPath(steps []step, path []byte) ([]step, error) {
	switch {
	case len(path) == 0:
		return steps, nil
	case path[0] == '$':
		return appendDollarPath(steps, path)
	case path[0] != '/':
		return append(steps, keyStep(path)), nil
	}
	for element := range bytes.SplitSeq(path[1:], []byte("/")) {
		if bytes.IndexByte(element, '~') >= 0 {
			element = []byte(pointerEscapes.Replace(string(element)))
		}
		steps = append(steps, elementStep(element))
	}
	return steps, nil
}

// appendDollarPath reads the steps .key, ."key", [n], [-n] and [#-n].
func appendDollarPath(steps []step, path []byte) ([]step, error) {
	for rest := path[1:]; len(rest) > 0; {
		next, at, ok := keyStep(nil), rest, false
		switch {
		case len(rest) > 1 && (rest[1] == '*' || rest[0] == '.' && rest[1] == '.'):
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a wildcard in the JSON path %q is not supported", path).
				WithHint("Use json_array_elements or json_each. In DuckDB's dialect, a constant path may have [*] and .*.")
		case bytes.HasPrefix(rest, []byte(`."`)):
			next.key, rest, ok = bytes.Cut(rest[2:], []byte(`"`))
		case rest[0] == '.':
			end := bytes.IndexAny(rest[1:], ".[") + 1
			if end == 0 {
				end = len(rest)
			}
			next.key, rest, ok = rest[1:end], rest[end:], end > 1
		case rest[0] == '[':
			var number []byte
			number, rest, ok = bytes.Cut(rest[1:], []byte("]"))
			if bytes.HasPrefix(number, []byte("#-")) {
				number = number[1:]
			}
			index, isIndex := arrayIndex(number)
			next, ok = indexStep(index), ok && isIndex
		}
		if !ok {
			return nil, invalidArgument("invalid JSON path %q at %q", path, at).WithHint(`Write a path such as '$.a[0]."b c"'.`)
		}
		steps = append(steps, next)
	}
	return steps, nil
}
