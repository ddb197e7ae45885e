package duckfn

import (
	"bytes"

	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

const spaces = " \t\r\n"

// arrayText rewrites a text such as [1, 'a', NULL] as {"1","a",NULL}. The cast that reads the result checks the nesting.
func arrayText(f *kernel.Frame, dst []byte, i int) (_ []byte, err error) {
	list := f.Args[0].BytesAt(i)
	if len(list) > kernel.SmallBytes {
		dst, err = f.Grow(dst, len(list)+len(`""`)*bytes.Count(list, []byte(",")))
	}
	if err != nil {
		return dst, err
	}
	return appendArrayText(dst, list)
}

func appendArrayText(dst, list []byte) ([]byte, error) {
	rest := bytes.Trim(list, spaces)
	if !bytes.HasPrefix(rest, []byte("[")) || !bytes.HasSuffix(rest, []byte("]")) {
		return append(dst, list...), nil
	}
	for before := byte(0); len(rest) > 0; rest = bytes.TrimLeft(rest, spaces) {
		switch c := rest[0]; {
		case c == ',' && (before == '[' || before == ','), c == ']' && before == ',':
			dst, before = append(dst, `""`...), 0
		case c == '[':
			dst, rest, before = append(dst, '{'), rest[1:], c
		case c == ']':
			dst, rest, before = append(dst, '}'), rest[1:], c
		case c == ',':
			dst, rest, before = append(dst, c), rest[1:], c
		case c == '\'' || c == '"':
			if dst, rest = appendQuoted(dst, rest); rest == nil {
				return dst, sqlstate.New(sqlstate.InvalidText, "the list %.80q has a quote that is not closed", list)
			}
			before = 0
		default:
			end := bytes.IndexAny(rest, ",]") // The text ends in a bracket.
			dst, rest, before = appendBare(dst, bytes.TrimRight(rest[:end], spaces)), rest[end:], 0
		}
	}
	return dst, nil
}

// appendQuoted appends the element with which a text begins. The rest is nil if the quote is not closed.
func appendQuoted(dst, text []byte) (_, rest []byte) {
	dst = append(dst, '"')
	for at := 1; at < len(text); at++ {
		if text[at] == text[0] {
			return append(dst, '"'), text[at+1:]
		}
		if text[at] == '\\' && at+1 < len(text) {
			at++
		}
		dst = appendEscaped(dst, text[at])
	}
	return dst, nil
}

func appendBare(dst, element []byte) []byte {
	if bytes.EqualFold(element, []byte("null")) {
		return append(dst, element...)
	}
	dst = append(dst, '"')
	for _, c := range element {
		dst = appendEscaped(dst, c)
	}
	return append(dst, '"')
}

func appendEscaped(dst []byte, c byte) []byte {
	if c == '"' || c == '\\' {
		dst = append(dst, '\\')
	}
	return append(dst, c)
}
