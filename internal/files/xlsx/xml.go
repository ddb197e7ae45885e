package xlsx

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"skein/sqlstate"
)

// Bounds of a lexer.
const (
	maxToken = 16 << 20 // a tag, or the text between two
	maxDepth = 256
	maxAttrs = 1024
)

// lexer walks the elements of an XML part. It stands in for encoding/xml, which allocates for
// every token and has no bound on their size. It ignores namespaces, so it reads strict and
// transitional workbooks alike.
//
// The caller consumes each element with skip, with text, or by calling child until that reports
// false. The first error ends all loops, and stays in err.
type lexer struct {
	part string
	r    io.Reader
	buf  []byte
	pos  int
	eof  bool
	err  error

	// The current start tag. The names have no prefix, and are valid until the next call.
	name   []byte
	attrs  []attribute
	closed bool // it ends in />

	open   []byte // the names of the open elements
	starts []int  // of each in open
	keep   bool   // text goes to data
	data   []byte
}

type attribute struct{ name, value []byte }

// newLexer returns a lexer inside the root element of a part in UTF-8 or UTF-16.
func newLexer(part string, r io.Reader) *lexer {
	in := bufio.NewReaderSize(r, 16)
	mark, err := in.Peek(2)
	x := &lexer{part: part, r: in, buf: make([]byte, 0, 64<<10)}
	switch {
	case err != nil && err != io.EOF:
		x.err = err
	case string(mark) == "\xff\xfe", string(mark) == "\xfe\xff":
		x.r = unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Reader(in)
	}
	x.child()
	return x
}

// fail records that the part is damaged.
func (x *lexer) fail(format string, args ...any) {
	if x.err == nil {
		x.err = damaged("%s: %s", x.part, fmt.Sprintf(format, args...))
	}
}

func damaged(format string, args ...any) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the workbook is damaged or incomplete: "+format, args...)
}

// exceed records that the part is beyond a bound.
func (x *lexer) exceed(format string, args ...any) {
	if x.err == nil {
		x.err = sqlstate.New(sqlstate.ProgramLimitExceeded, "%s has %s", x.part, fmt.Sprintf(format, args...))
	}
}

// child enters the next child of the current element. At the element's end, it leaves the
// element and reports false.
func (x *lexer) child() bool {
	if x.closed {
		x.closed = false
		return false
	}
	for x.err == nil {
		rest := x.buf[x.pos:]
		if len(rest) == 0 || rest[0] != '<' {
			at := bytes.IndexByte(rest, '<')
			if at < 0 {
				x.fill()
				continue
			}
			if x.keep {
				x.data = x.unescape(x.data, rest[:at], true)
			}
			x.pos, rest = x.pos+at, rest[at:]
		}
		n := 0 // the length of the markup, if rest has all of it
		switch {
		case len(rest) < 2:
		case rest[1] == '/':
			if n = x.endTag(rest); n > 0 {
				x.pos += n
				return false
			}
		case rest[1] == '!' || rest[1] == '?':
			n = x.declaration(rest)
		default:
			if n = x.startTag(rest); n > 0 {
				x.pos += n
				return x.err == nil
			}
		}
		x.pos += n
		if n == 0 {
			x.fill()
		}
	}
	return false
}

func (x *lexer) fill() {
	rest := x.buf[x.pos:]
	switch {
	case x.eof:
		x.fail("the XML ends early")
	case len(rest) >= maxToken:
		x.exceed("a tag or a text of more than %d MiB", maxToken>>20)
	case len(rest) == cap(x.buf):
		x.buf = make([]byte, 0, 2*len(rest))
	}
	x.buf, x.pos = append(x.buf[:0], rest...), 0
	for len(x.buf) < cap(x.buf) && !x.eof && x.err == nil {
		n, err := x.r.Read(x.buf[len(x.buf):cap(x.buf)])
		x.buf, x.eof = x.buf[:len(x.buf)+n], err == io.EOF
		if !x.eof {
			x.err = err
		}
	}
}

func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\r' || c == '\t') }

func skipSpace(p []byte, i int) int {
	for i < len(p) && isSpace(p[i]) {
		i++
	}
	return i
}

// scanName returns the end of the name at p[i:], and the start of the part after its prefix.
func scanName(p []byte, i int) (local, end int) {
	for local = i; i < len(p); i++ {
		switch c := p[i]; {
		case c > '>':
		case c == ':':
			local = i + 1
		case c <= '"' || c >= '<' || c == '/' || c == '\'':
			return local, i
		}
	}
	return local, i
}

// startTag, endTag and declaration return the length of the markup at the start of p. They
// return 0 if p does not have all of it, and after an error.
func (x *lexer) startTag(p []byte) int {
	local, nameEnd := scanName(p, 1)
	x.name, x.attrs = p[local:nameEnd], x.attrs[:0]
	for i := skipSpace(p, nameEnd); i < len(p); i = skipSpace(p, i) {
		if p[i] == '>' && nameEnd > 1 {
			if len(x.starts) == maxDepth || len(x.open) > maxToken {
				x.exceed("elements that are nested too deeply")
			}
			x.starts, x.open = append(x.starts, len(x.open)), append(x.open, p[1:nameEnd]...)
			return i + 1
		}
		if i+1 == len(p) {
			break
		}
		if p[i] == '/' && p[i+1] == '>' && nameEnd > 1 {
			x.closed = true
			return i + 2
		}
		local, end := scanName(p, i)
		equals := skipSpace(p, end)
		quote := skipSpace(p, equals+1)
		if quote >= len(p) {
			break
		}
		if end == i || p[equals] != '=' || p[quote] != '"' && p[quote] != '\'' || len(x.attrs) == maxAttrs {
			x.fail("the tag %.40q is malformed", p[:quote+1])
			break
		}
		last := quote + 1
		for last < len(p) && p[last] != p[quote] {
			last++
		}
		if local == i || string(p[i:local]) != "xmlns:" {
			x.attrs = append(x.attrs, attribute{p[local:end], p[quote+1 : last]})
		}
		i = last + 1
	}
	return 0
}

func (x *lexer) endTag(p []byte) int {
	_, end := scanName(p, 2)
	i, top := skipSpace(p, end), len(x.starts)-1
	if i == len(p) {
		return 0
	}
	if p[i] != '>' || top < 0 || !bytes.Equal(p[2:end], x.open[x.starts[top]:]) {
		x.fail("the tag %.40q closes no element", p[:i+1])
		return 0
	}
	x.open, x.starts = x.open[:x.starts[top]], x.starts[:top]
	return i + 1
}

// declaration passes a comment, a processing instruction or a CDATA section.
func (x *lexer) declaration(p []byte) int {
	const cdata = "<![CDATA["
	for _, marks := range [...][2]string{{"<?", "?>"}, {"<!--", "-->"}, {cdata, "]]>"}} {
		rest, found := bytes.CutPrefix(p, []byte(marks[0]))
		if !found {
			continue
		}
		content, rest, found := bytes.Cut(rest, []byte(marks[1]))
		if !found {
			return 0
		}
		if marks[0] == cdata && x.keep {
			x.data = x.unescape(x.data, content, false)
		}
		return len(p) - len(rest)
	}
	if len(p) >= len(cdata) {
		x.fail("a workbook cannot have the declaration %.20q", p)
	}
	return 0
}

// unescape appends character data with normalized line ends, and perhaps resolves references.
func (x *lexer) unescape(dst, p []byte, references bool) []byte {
	for len(p) > 0 && x.err == nil {
		i := 0
		for i < len(p) && p[i] != '\r' && (p[i] != '&' || !references) {
			i++
		}
		switch dst, p = append(dst, p[:i]...), p[i:]; {
		case len(dst) > MaxRowBytes:
			x.exceed("a row or a text of more than %d MiB", MaxRowBytes>>20)
		case len(p) == 0:
		case p[0] == '\r':
			dst, p = append(dst, '\n'), bytes.TrimPrefix(p[1:], []byte("\n"))
		default:
			name, rest, found := bytes.Cut(p[1:], []byte(";"))
			r, known := referenced(name)
			if !found || !known {
				x.fail("%.12q is no character reference", p)
			}
			dst, p = utf8.AppendRune(dst, r), rest
		}
	}
	return dst
}

var entities = map[string]rune{"lt": '<', "gt": '>', "amp": '&', "quot": '"', "apos": '\''}

func referenced(name []byte) (r rune, known bool) {
	digits, numeric := bytes.CutPrefix(name, []byte("#"))
	if !numeric {
		r, known = entities[string(name)]
		return r, known
	}
	base := 10
	if len(digits) > 0 && digits[0] == 'x' {
		digits, base = digits[1:], 16
	}
	n, err := strconv.ParseUint(string(digits), base, 31)
	return rune(n), err == nil && utf8.ValidRune(rune(n))
}

// is reports whether the current start tag has a name.
func (x *lexer) is(name string) bool { return string(x.name) == name }

// attr returns an attribute of the current start tag, or "".
func (x *lexer) attr(name string) string {
	for _, a := range x.attrs {
		if string(a.name) == name {
			return string(x.unescape(nil, a.value, true))
		}
	}
	return ""
}

func isTrue(value string) bool { return value == "1" || value == "true" }

func (x *lexer) skip() {
	for x.child() {
		x.skip()
	}
}

// each consumes the current element. It calls visit at the start tag of each child with a
// name, and visit must consume that child.
func (x *lexer) each(name string, visit func()) {
	for x.child() {
		if x.is(name) {
			visit()
		} else {
			x.skip()
		}
	}
}

// text consumes the current element, which has no children, and appends its text.
func (x *lexer) text(dst []byte) []byte {
	x.keep, x.data = true, dst
	if x.child() {
		x.fail("the element %.40q is inside a value", x.name)
	}
	x.keep = false
	return x.data
}

// finish reads the rest of the part, so that its checksum is verified.
func (x *lexer) finish() error {
	if x.err == nil && !x.eof {
		_, x.err = io.Copy(io.Discard, x.r)
		x.eof = true
	}
	return x.err
}
