package textfn

import (
	"bytes"
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/sqllex"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	literal := scalar.ExpandingForm(func(dst []byte, a []*columnar.Vector, i int) ([]byte, error) { return appendLiteral(dst, a[0], i), nil }, scalar.Printable)
	parse := scalar.Overload{Params: []scalar.Kind{scalar.Text, scalar.Bool}, Names: []string{"str", "strict"}, Defaults: []string{"true"},
		Result: scalar.Returns(arrow.ListOf(catalog.Text)), Make: makeParseIdent}
	scalar.Register(
		function("quote_ident", "The text as a SQL identifier, quoted where necessary.", scalar.ExpandingForm(func(dst []byte, a []*columnar.Vector, i int) ([]byte, error) {
			return appendIdentifier(dst, a[0].BytesAt(i)), nil
		}, scalar.Text)),
		function("quote_literal", "The value as a SQL string constant.", literal),
		&scalar.Function{Name: "quote_nullable", NonStrict: true, NeverNull: true, Doc: "The value as a SQL string constant, or the word NULL.", Overloads: []scalar.Overload{literal}},
		function("parse_ident", "Splits a qualified SQL name. Unless strict is set, other text may follow the name.", parse),
	)
}

// appendQuoted encloses p in a quote character and doubles the special characters.
func appendQuoted(dst, p []byte, quote byte, special string) []byte {
	dst = append(dst, quote)
	for _, c := range p {
		if dst = append(dst, c); strings.IndexByte(special, c) >= 0 {
			dst = append(dst, c)
		}
	}
	return append(dst, quote)
}

func isNull(v *columnar.Vector, i int) bool { return v.Type.ID() == arrow.NULL || v.IsNull(i) }

func appendLiteral(dst []byte, v *columnar.Vector, i int) []byte {
	if isNull(v, i) {
		return append(dst, "NULL"...)
	}
	p := v.BytesAt(i)
	if bytes.IndexByte(p, '\\') >= 0 {
		dst = append(dst, 'E')
	}
	return appendQuoted(dst, p, '\'', `'\`)
}

func appendIdentifier(dst, p []byte) []byte {
	if len(p) > 0 && p[0] > '9' && len(bytes.TrimLeft(p, "abcdefghijklmnopqrstuvwxyz0123456789_")) == 0 && !sqllex.IsRestricted(string(p)) {
		return append(dst, p...)
	}
	return appendQuoted(dst, p, '"', `"`)
}

func makeParseIdent(*kernel.CallSite) (kernel.Func, error) {
	const space = " \t\n\v\f\r"
	var name []byte
	return func(f *kernel.Frame) error {
		return f.List(func(names *columnar.Builder, i int) error {
			rest := f.Args[0].BytesAt(i)
			for more := true; more; {
				name, rest = readIdentifier(name[:0], bytes.TrimLeft(rest, space))
				rest, more = bytes.CutPrefix(bytes.TrimLeft(rest, space), []byte{'.'})
				if len(name) == 0 || !more && len(rest) > 0 && kernel.At[byte](f.Args[1], i) != 0 {
					return sqlstate.New(sqlstate.InvalidParameter, "%q is not a valid identifier", f.Args[0].BytesAt(i))
				}
				if err := cmp.Or(names.AppendBytes(name), f.Fits(0)); err != nil {
					return err
				}
			}
			return nil
		})
	}, nil
}

// readIdentifier reads the identifier that starts p into the empty buffer name. The
// result is empty if there is none.
func readIdentifier(name, p []byte) (_, rest []byte) {
	quote := []byte{'"'}
	for bytes.HasPrefix(p, quote) {
		part, rest, closed := bytes.Cut(p[1:], quote)
		if !closed {
			return nil, nil
		}
		if name = append(name, part...); !bytes.HasPrefix(rest, quote) {
			return name, rest
		}
		name, p = append(name, '"'), rest
	}
	for ; len(p) > 0; p = p[1:] {
		switch c := p[0]; {
		case c|0x20 >= 'a' && c|0x20 <= 'z':
			name = append(name, c|0x20)
		case c == '_', c >= utf8.RuneSelf, len(name) > 0 && (c == '$' || c >= '0' && c <= '9'):
			name = append(name, c)
		default:
			return name, p
		}
	}
	return name, nil
}
