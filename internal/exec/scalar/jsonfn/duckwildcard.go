package jsonfn

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/jsondoc"
)

func init() {
	forDuckDB("json_extract", "The list of the values at a path with wildcards.", form(arrow.ListOf(json), extractAll, json, text))
	forDuckDB("json_extract_string", "The same as texts.", form(texts, extractAll, json, text))
}

// pathPart is the part of a path up to and including a wildcard.
type pathPart struct {
	steps []step
	// children is the kind whose children the wildcard stands for. It is 0 in the last part, which has no wildcard.
	children jsondoc.Kind
}

// HasWildcard reports whether a path of json_extract has a step [*] or .*.
func HasWildcard(path string) bool {
	at, _ := nextWildcard([]byte(path))
	return at >= 0 && path[0] == '$'
}

// nextWildcard returns the offset and the text of the first wildcard outside quotes, or -1.
func nextWildcard(path []byte) (int, string) {
	quoted := false
	for at, c := range path {
		quoted = quoted != (c == '"')
		for _, wildcard := range []string{"[*]", ".*"} {
			if !quoted && bytes.HasPrefix(path[at:], []byte(wildcard)) {
				return at, wildcard
			}
		}
	}
	return -1, ""
}

func splitAtWildcards(path []byte) (parts []pathPart, err error) {
	for rest, more := bytes.TrimPrefix(path, []byte("$")), true; more && err == nil; {
		var part pathPart
		at, wildcard := nextWildcard(rest)
		if more = at >= 0; !more {
			at = len(rest)
		} else {
			part.children = jsondoc.Array
			if wildcard == ".*" {
				part.children = jsondoc.Object
			}
		}
		part.steps, err = appendDollarPath(nil, append([]byte("$"), rest[:at]...))
		parts, rest = append(parts, part), rest[at+len(wildcard):]
	}
	return parts, err
}

func extractAll(c *call) error {
	var parts []pathPart
	return c.List(func(values *columnar.Builder, i int) (err error) {
		if parts == nil || !c.Args[1].Const {
			if parts, err = splitAtWildcards(c.bytes(1, i)); err != nil {
				return err
			}
		}
		v, err := c.doc.Parse(c.bytes(0, i))
		if err != nil {
			return err
		}
		return c.appendMatches(values, v, parts)
	})
}

func (c *call) appendMatches(values *columnar.Builder, v jsondoc.Value, parts []pathPart) (err error) {
	switch v = follow(v, parts[0].steps...); {
	case !v.Exists():
		return nil
	case len(parts) == 1:
		return c.appendMatch(values, v)
	case v.Kind() != parts[0].children:
		return nil
	}
	for child := v.First(); child.Exists() && err == nil; child = child.Next() {
		if v.Kind() == jsondoc.Object {
			child = child.Next()
		}
		err = c.appendMatches(values, child, parts[1:])
	}
	return err
}

func (c *call) appendMatch(values *columnar.Builder, v jsondoc.Value) error {
	value, err := content(v, values.Type())
	if !v.Kind().Scalar() {
		c.buf, err = compact(c.buf[:0], v, false)
		value = c.buf
	}
	if err == nil {
		err = c.Fits(len(value))
	}
	if err != nil || value == nil {
		values.AppendNull()
		return err
	}
	return values.AppendBytes(value)
}
