package parse

import (
	"errors"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The errors of stringValue have the words of the grammar.
var (
	errOtherString   = errors.New("the string has a prefix other than E")
	errUnterminated  = errors.New("unterminated quoted string")
	errUnicodeEscape = errors.New("invalid Unicode escape value")
	errEscapedBytes  = errors.New(`invalid byte sequence for encoding "UTF8"`)
)

// stringValue returns the value of a token of kind sqllex.String. If that needs no change, it is a part of the token.
func stringValue(token string) (string, error) {
	switch token[0] {
	case '\'':
		quotes := strings.Count(token, "'")
		if quotes%2 != 0 {
			return "", errUnterminated
		}
		return strings.ReplaceAll(token[1:len(token)-1], "''", "'"), nil
	case '$':
		tag := token[:strings.IndexByte(token[1:], '$')+2]
		value, closed := strings.CutSuffix(token[len(tag):], tag)
		if !closed {
			return "", errUnterminated
		}
		return value, nil
	case 'e', 'E':
		return unescape(token[2:])
	}
	return "", errOtherString
}

// unescape reads an escape string from after its opening quote.
func unescape(rest string) (string, error) {
	var value strings.Builder
	value.Grow(len(rest))
	for {
		plain := strings.IndexAny(rest, `\'`)
		if plain < 0 || rest[plain:] == `\` {
			return "", errUnterminated
		}
		value.WriteString(rest[:plain])
		special := rest[plain]
		rest = rest[plain+1:]
		switch {
		case special == '\\':
			var err error
			if rest, err = writeEscape(&value, rest); err != nil {
				return "", err
			}
		case rest == "":
			if !utf8.ValidString(value.String()) || strings.IndexByte(value.String(), 0) >= 0 {
				return "", errEscapedBytes
			}
			return value.String(), nil
		case rest[0] == '\'':
			value.WriteByte('\'')
			rest = rest[1:]
		default: // The string continues on another line.
			_, rest, _ = strings.Cut(rest, "'")
		}
	}
}

// writeEscape writes the value of the escape that follows a backslash, and returns the text after it.
func writeEscape(value *strings.Builder, text string) (rest string, err error) {
	const letters, controls = "bfnrtv", "\b\f\n\r\t\v"
	if text[0] == 'u' || text[0] == 'U' {
		r, rest, err := unicodeEscape(text)
		value.WriteRune(r)
		return rest, err
	}
	if code, digits := leadingNumber(text, 8, 3); digits > 0 {
		value.WriteByte(byte(code))
		return text[digits:], nil
	}
	if code, digits := leadingNumber(text[1:], 16, 2); text[0] == 'x' && digits > 0 {
		value.WriteByte(byte(code))
		return text[1+digits:], nil
	}
	if i := strings.IndexByte(letters, text[0]); i >= 0 {
		value.WriteByte(controls[i])
	} else {
		value.WriteByte(text[0])
	}
	return text[1:], nil
}

// unicodeEscape reads uXXXX or UXXXXXXXX, and a second such escape if the two are a surrogate pair.
func unicodeEscape(text string) (_ rune, rest string, _ error) {
	r, rest := codePoint(text)
	if second, escaped := strings.CutPrefix(rest, `\`); utf16.IsSurrogate(r) && escaped {
		var low rune
		low, rest = codePoint(second)
		if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
			return 0, "", errUnicodeEscape
		}
	}
	if r == 0 || !utf8.ValidRune(r) {
		return 0, "", errUnicodeEscape
	}
	return r, rest, nil
}

// codePoint returns 0 unless a text begins with uXXXX or UXXXXXXXX.
func codePoint(text string) (_ rune, rest string) {
	want := 4
	if strings.HasPrefix(text, "U") {
		want = 8
	} else if !strings.HasPrefix(text, "u") {
		return 0, text
	}
	code, digits := leadingNumber(text[1:], 16, want)
	if digits < want {
		return 0, text
	}
	return rune(code), text[1+want:]
}

// leadingNumber reads at most so many digits of a base, which is 8 or 16.
func leadingNumber(text string, base, most int) (number uint64, digits int) {
	valid := "0123456789abcdefABCDEF"
	if base == 8 {
		valid = valid[:8]
	}
	for digits < min(most, len(text)) && strings.IndexByte(valid, text[digits]) >= 0 {
		digits++
	}
	if digits > 0 {
		number, _ = strconv.ParseUint(text[:digits], base, 32) // The digits are valid and few.
	}
	return number, digits
}
