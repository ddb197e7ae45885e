package textrows

import (
	"bytes"
	"errors"

	"skein/sqlstate"
)

// ErrAfterArray is the cause of the error for a file of the form Array that goes on after its array.
var ErrAfterArray = errors.New("more text follows the array")

// StartsWithArray reports whether the first value of a file is an array.
func StartsWithArray(head []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(head, jsonSpace), []byte("["))
}

// DetectValueForm returns Lines or Values, for a file whose outermost values are its rows.
func DetectValueForm(head []byte) JSONForm {
	text := bytes.TrimLeft(head, jsonSpace)
	if len(text) == 0 {
		return Lines
	}
	if spansLines(text) || text[0] == '{' && DetectJSONForm(text) == Sequence {
		return Values
	}
	if n := valueLength(text); n > 0 {
		rest := bytes.TrimLeft(text[n:], " \t")
		if sharesLine := len(rest) > 0 && bytes.ContainsAny(rest[:1], `[{"`); sharesLine || lineLength(text[:n]) >= 0 {
			return Values
		}
	}
	return Lines
}

// arrayState is what the scanner of the form Array has passed last.
type arrayState uint8

const (
	beforeArray arrayState = iota
	afterOpening
	afterElement
	afterComma
	afterArray
)

// follow moves past a byte outside the elements that is no white space, and reports whether it starts one. The caller
// sets afterElement once it has the whole element.
func (a *arrayState) follow(c byte, line int64) (startsElement bool, _ error) {
	switch state := *a; {
	case state == beforeArray && c == '[':
		*a = afterOpening
	case state == beforeArray:
		return false, sqlstate.New(sqlstate.BadCopyFormat, "the file is no JSON array: it starts with %q", c)
	case state == afterArray:
		return false, sqlstate.New(sqlstate.BadCopyFormat, "in line %d, %w", line, ErrAfterArray)
	case c == ']': // A comma may precede it, as in the form Sequence.
		*a = afterArray
	case state == afterElement && c == ',':
		*a = afterComma
	case state == afterElement:
		return false, sqlstate.New(sqlstate.BadCopyFormat, "in line %d, the array has %q in place of a comma", line, c)
	case c == ',':
		return false, sqlstate.New(sqlstate.BadCopyFormat, "in line %d, the array has no value before a comma", line)
	default:
		return true, nil
	}
	return false, nil
}

// isOpen reports whether the array has begun and not ended.
func (a arrayState) isOpen() bool { return a != beforeArray && a != afterArray }

// valueLength returns the length of the value at the start of text, or -1 if it may go on. It is never 0.
func valueLength(text []byte) int {
	switch text[0] {
	case '{', '[':
		return valueEnd(text)
	case '"':
		for i := 1; i < len(text); i++ {
			if text[i] == '\\' {
				i++
			} else if text[i] == '"' {
				return i + 1
			}
		}
		return -1
	}
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case ' ', '\t', '\r', '\n', ',', '[', ']', '{', '"':
			return i
		}
	}
	return -1
}
