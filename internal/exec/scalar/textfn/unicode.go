package textfn

import (
	"bytes"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(
		function("normalize", "Converts to the Unicode normal form NFC (the default), NFD, NFKC or NFKD.",
			scalar.GrowingForm(normalize, scalar.Text), scalar.GrowingForm(normalize, scalar.Text, scalar.Text)),
		function("is_normalized", "Whether the text is in a Unicode normal form. Also written IS [form] NORMALIZED.",
			fixedForm(catalog.Boolean, isNormalized, scalar.Text), fixedForm(catalog.Boolean, isNormalized, scalar.Text, scalar.Text)),
		function("unicode_assigned", "Whether Unicode assigns all characters of the text.", fixedForm(catalog.Boolean, allAssigned, scalar.Text)),
		function("unistr", `Replaces the escapes \XXXX, \+XXXXXX, \uXXXX and \UXXXXXXXX by their characters.`, scalar.TextForm(unistr, scalar.Text)),
	)
}

func normalForm(args []*columnar.Vector, i int) (norm.Form, error) {
	if len(args) == 1 {
		return norm.NFC, nil
	}
	for form, name := range [...]string{norm.NFC: "NFC", norm.NFD: "NFD", norm.NFKC: "NFKC", norm.NFKD: "NFKD"} {
		if strings.EqualFold(string(args[1].BytesAt(i)), name) {
			return norm.Form(form), nil
		}
	}
	return 0, sqlstate.New(sqlstate.InvalidParameter, "invalid normalization form %q", args[1].BytesAt(i)).WithHint("Use NFC, NFD, NFKC or NFKD.")
}

// normalize works in pieces, because a decomposition can be many times longer.
func normalize(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
	const piece = 4 << 10
	form, err := normalForm(f.Args, i)
	p, start, joiner := f.Args[0].BytesAt(i), len(dst), []byte(norm.GraphemeJoiner)
	for rest := p; len(rest) > 0 && err == nil; {
		n := len(rest)
		if n > piece {
			if boundary := form.LastBoundary(rest[:piece]); boundary > 0 {
				n = boundary
			}
		}
		normal := form.Bytes(rest[:n])
		if dst, err = f.Grow(dst, len(normal)); err == nil {
			dst, rest, err = append(dst, normal...), rest[n:], f.Interrupted()
		}
	}
	// Package norm inserts a joiner into longer sequences, which would change the text.
	if err == nil && bytes.Count(dst[start:], joiner) > bytes.Count(p, joiner) {
		err = sqlstate.New(sqlstate.ProgramLimitExceeded, "normalize accepts at most 30 combining characters in a row")
	}
	return dst, err
}

func isNormalized(args []*columnar.Vector, i int) (byte, error) {
	form, err := normalForm(args, i)
	return kernel.BoolToByte(form.IsNormal(args[0].BytesAt(i))), err
}

func allAssigned(args []*columnar.Vector, i int) (byte, error) {
	return kernel.BoolToByte(!bytes.ContainsFunc(args[0].BytesAt(i), func(r rune) bool { return unicode.Is(unicode.Cn, r) })), nil
}

func unistr(dst []byte, args []*columnar.Vector, i int) ([]byte, error) {
	for p := args[0].BytesAt(i); ; {
		plain, escape, found := bytes.Cut(p, []byte{'\\'})
		if dst = append(dst, plain...); !found {
			return dst, nil
		}
		r, rest, err := unicodeEscape(escape)
		if err == nil && utf16.IsSurrogate(r) {
			var low rune
			if len(rest) > 0 && rest[0] == '\\' {
				low, rest, err = unicodeEscape(rest[1:])
			}
			if r = utf16.DecodeRune(r, low); r == utf8.RuneError && err == nil {
				err = sqlstate.New(sqlstate.SyntaxError, "invalid Unicode surrogate pair")
			}
		}
		if err != nil {
			return dst, err
		}
		dst, p = utf8.AppendRune(dst, r), rest
	}
}

// unicodeEscape reads what follows a backslash.
func unicodeEscape(p []byte) (r rune, rest []byte, _ error) {
	digits := 4
	if len(p) > 0 {
		if p[0] == '\\' {
			return '\\', p[1:], nil
		}
		if k := strings.IndexByte("u+U", p[0]); k >= 0 {
			digits, p = 4+2*k, p[1:]
		}
	}
	code, err := strconv.ParseUint(string(p[:min(digits, len(p))]), 16, 32)
	switch {
	case err != nil || len(p) < digits:
		return 0, nil, sqlstate.New(sqlstate.SyntaxError, "invalid Unicode escape").WithHint(`Write \XXXX, \+XXXXXX, \uXXXX or \UXXXXXXXX.`)
	case code == 0 || code > unicode.MaxRune:
		return 0, nil, sqlstate.New(sqlstate.InvalidParameter, "invalid Unicode code point %04X", code)
	}
	return rune(code), p[digits:], nil
}
