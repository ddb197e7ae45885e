package textfn

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	unicode := []byte("utf8")
	scalar.Register(
		function("convert", "Converts bytes from one character encoding to another.", returningBytea(scalar.ExpandingForm(func(dst []byte, a []*columnar.Vector, i int) ([]byte, error) {
			return Convert(dst, a[0].BytesAt(i), a[1].BytesAt(i), a[2].BytesAt(i))
		}, scalar.Bytea, scalar.Text, scalar.Text))),
		function("convert_from", "Reads text from bytes in a character encoding.", scalar.ExpandingForm(func(dst []byte, a []*columnar.Vector, i int) ([]byte, error) {
			return Convert(dst, a[0].BytesAt(i), a[1].BytesAt(i), unicode)
		}, scalar.Bytea, scalar.Text)),
		function("convert_to", "The bytes of a text in a character encoding.", byteaForm(func(dst []byte, a []*columnar.Vector, i int) ([]byte, error) {
			return Convert(dst, a[0].BytesAt(i), unicode, a[1].BytesAt(i))
		}, scalar.Text, scalar.Text)),
	)
	scalar.Extend(scalar.TextFamily, function("length", "With a character encoding, the number of characters in the bytes.",
		fixedForm(catalog.Integer, encodedLength, scalar.Bytea, scalar.Text)))
}

// charsets maps PostgreSQL's encoding names to single-byte encodings, or to nil for UTF-8.
var charsets = map[string]*charmap.Charmap{
	"utf8": nil, "unicode": nil, "sqlascii": nil,
	"latin1": charmap.ISO8859_1, "iso88591": charmap.ISO8859_1,
	"latin2": charmap.ISO8859_2, "iso88592": charmap.ISO8859_2,
	"latin3": charmap.ISO8859_3, "iso88593": charmap.ISO8859_3,
	"latin4": charmap.ISO8859_4, "iso88594": charmap.ISO8859_4,
	"latin5": charmap.ISO8859_9, "iso88599": charmap.ISO8859_9,
	"latin6": charmap.ISO8859_10, "iso885910": charmap.ISO8859_10,
	"latin7": charmap.ISO8859_13, "iso885913": charmap.ISO8859_13,
	"latin8": charmap.ISO8859_14, "iso885914": charmap.ISO8859_14,
	"latin9": charmap.ISO8859_15, "iso885915": charmap.ISO8859_15,
	"latin10": charmap.ISO8859_16, "iso885916": charmap.ISO8859_16,
	"iso88595": charmap.ISO8859_5, "iso88596": charmap.ISO8859_6, "iso88597": charmap.ISO8859_7, "iso88598": charmap.ISO8859_8,
	"win874": charmap.Windows874, "windows874": charmap.Windows874,
	"win1250": charmap.Windows1250, "windows1250": charmap.Windows1250,
	"win1251": charmap.Windows1251, "windows1251": charmap.Windows1251,
	"win1252": charmap.Windows1252, "windows1252": charmap.Windows1252,
	"win1253": charmap.Windows1253, "windows1253": charmap.Windows1253,
	"win1254": charmap.Windows1254, "windows1254": charmap.Windows1254,
	"win1255": charmap.Windows1255, "windows1255": charmap.Windows1255,
	"win1256": charmap.Windows1256, "windows1256": charmap.Windows1256,
	"win1257": charmap.Windows1257, "windows1257": charmap.Windows1257,
	"win1258": charmap.Windows1258, "windows1258": charmap.Windows1258,
	"win866": charmap.CodePage866, "koi8": charmap.KOI8R, "koi8r": charmap.KOI8R, "koi8u": charmap.KOI8U,
}

var multibyteCharsets = strings.Fields("big5 euccn eucjp eucjis2004 euckr euctw gb18030 gbk johab muleinternal shiftjis shiftjis2004 sjis uhc")

// Charset returns the encoding with one of PostgreSQL's names, or nil for UTF-8. It ignores case and punctuation.
func Charset(name []byte) (*charmap.Charmap, error) {
	key := make([]byte, 0, 32) // longer than any name
	for _, c := range name {
		if lower := c | 0x20; len(key) < cap(key) && (c >= '0' && c <= '9' || lower >= 'a' && lower <= 'z') {
			key = append(key, lower)
		}
	}
	if charset, ok := charsets[string(key)]; ok {
		return charset, nil
	}
	if slices.Contains(multibyteCharsets, string(key)) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the encoding %s is not supported", name)
	}
	return nil, sqlstate.New(sqlstate.InvalidParameter, "invalid encoding name %q", name).WithHint("Use a name such as UTF8, LATIN1 or WIN1252.")
}

// sourceCharset returns the named encoding if p is valid in it.
func sourceCharset(p, name []byte) (*charmap.Charmap, error) {
	charset, err := Charset(name)
	if err == nil && (bytes.IndexByte(p, 0) >= 0 || charset == nil && !utf8.Valid(p)) {
		err = sqlstate.New(sqlstate.InvalidByteSequence, "invalid byte sequence for encoding %s", name)
	}
	return charset, err
}

// Convert appends p in another encoding. It refuses a NUL, and a character that the encoding lacks.
func Convert(dst, p, fromName, toName []byte) ([]byte, error) {
	to, err := Charset(toName)
	if err != nil {
		return dst, err
	}
	from, err := sourceCharset(p, fromName)
	if err != nil {
		return dst, err
	}
	if from == to {
		return append(dst, p...), nil
	}
	for len(p) > 0 {
		r, n := utf8.DecodeRune(p)
		if from != nil {
			r, n = from.DecodeByte(p[0]), 1
		}
		known := from == nil || r != utf8.RuneError
		if to == nil {
			dst = utf8.AppendRune(dst, r)
		} else {
			c, ok := to.EncodeRune(r)
			dst, known = append(dst, c), known && ok
		}
		if !known {
			return dst, sqlstate.New(sqlstate.Code("22P05"), "the character %#x of encoding %s has no equivalent in %s", p[:n], fromName, toName)
		}
		p = p[n:]
	}
	return dst, nil
}

func encodedLength(args []*columnar.Vector, i int) (int32, error) {
	p := args[0].BytesAt(i)
	charset, err := sourceCharset(p, args[1].BytesAt(i))
	if charset != nil {
		return int32(len(p)), err
	}
	return int32(countRunes(p)), err
}
