// Package textenc detects the character encoding of a text file and converts it to UTF-8.
//
// Input that is invalid in its encoding stays invalid: the output has a byte that is not
// UTF-8 in its place. The caller can then report the line.
package textenc

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"

	"skein/sqlstate"
)

// The encodings that are detected.
const (
	UTF8        = "utf-8"
	UTF16LE     = "utf-16le"
	UTF16BE     = "utf-16be"
	Windows1252 = "windows-1252"
	utf16Either = "utf-16"
)

// window is how many bytes decide between UTF-8 and Windows-1252.
const window = 64 << 10

// Lookup returns the canonical name of an encoding, such as windows-1252 for latin1.
func Lookup(name string) (canonical string, ok bool) {
	name = strings.ToLower(name)
	for _, spelling := range []string{name, strings.ReplaceAll(name, "_", "-"), strings.ReplaceAll(name, "-", "")} {
		switch spelling {
		case "utf16":
			return utf16Either, true
		case "utf16le", "utf16be":
			return "utf-16" + spelling[5:], true
		case "utf-8-sig":
			return UTF8, true
		}
	}
	for _, spelling := range []string{name, strings.ReplaceAll(name, "-", ""), strings.Replace(name, "win", "windows-", 1)} {
		if e, err := htmlindex.Get(spelling); err == nil {
			canonical, err = htmlindex.Name(e)
			return canonical, err == nil && canonical != "replacement"
		}
	}
	return "", false
}

// ErrUnknown is the cause of an error that an explicit encoding avoids.
var ErrUnknown = errors.New("the encoding cannot be detected")

// Reader yields UTF-8 without a byte order mark.
type Reader struct {
	raw      *bufio.Reader
	out      io.Reader // nil while all input was ASCII
	encoding string
	mark     int // bytes of the byte order mark
}

// NewReader reads text in an encoding that Lookup returned. With the encoding "", a byte
// order mark or the pattern of zero bytes selects UTF-16. Otherwise the first bytes
// outside ASCII select UTF-8 or Windows-1252, however late they come.
func NewReader(r io.Reader, encoding string) (*Reader, error) {
	raw := bufio.NewReaderSize(r, window)
	head, err := raw.Peek(1024)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if bytes.HasPrefix(head, []byte("\xff\xfe\x00\x00")) || bytes.HasPrefix(head, []byte("\x00\x00\xfe\xff")) {
		return nil, sqlstate.New(sqlstate.InvalidByteSequence, "the encoding UTF-32 is not supported").WithHint("Save the file as UTF-8.")
	}
	found, mark := unicodeForm(head)
	switch {
	case encoding == "", encoding == utf16Either && found != "" && found != UTF8:
		encoding = found
	case encoding == utf16Either:
		encoding = UTF16LE
	}
	out := &Reader{raw: raw}
	if encoding == found {
		out.mark, _ = raw.Discard(mark) // the bytes are buffered
	}
	if encoding != "" {
		err = out.use(encoding)
		return out, err
	}
	return out, nil
}

// unicodeForm returns the encoding that the first bytes prove, and the length of its mark.
func unicodeForm(head []byte) (encoding string, mark int) {
	for bom, encoding := range map[string]string{"\xef\xbb\xbf": UTF8, "\xff\xfe": UTF16LE, "\xfe\xff": UTF16BE} {
		if bytes.HasPrefix(head, []byte(bom)) {
			return encoding, len(bom)
		}
	}
	var zeros [2]int
	for i, c := range head {
		if c == 0 {
			zeros[i&1]++
		}
	}
	switch least := max(2, len(head)/8); {
	case zeros[1] >= least && zeros[0]*8 < zeros[1]:
		return UTF16LE, 0
	case zeros[0] >= least && zeros[1]*8 < zeros[0]:
		return UTF16BE, 0
	}
	return "", 0
}

func (r *Reader) use(encoding string) error {
	r.encoding = encoding
	switch encoding {
	case UTF8:
		r.out = r.raw
	case UTF16LE, UTF16BE:
		r.out = transform.NewReader(r.raw, &utf16Decoder{bigEndian: encoding == UTF16BE})
	default:
		e, err := htmlindex.Get(encoding)
		if err != nil {
			return sqlstate.New(sqlstate.InvalidParameter, "unknown encoding %q", encoding)
		}
		r.out = transform.NewReader(r.raw, strictDecoder{e.NewDecoder()})
	}
	return nil
}

// Encoding returns the encoding in use. It is "" while all input was ASCII.
func (r *Reader) Encoding() string { return r.encoding }

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	if r.out != nil {
		return r.out.Read(p)
	}
	ahead, err := r.raw.Peek(window)
	if len(ahead) == 0 || err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if n := asciiPrefix(ahead[:min(len(p), len(ahead))]); n > 0 || len(p) == 0 {
		return r.raw.Read(p[:n])
	}
	if err := r.detect(ahead); err != nil {
		return 0, err
	}
	return r.out.Read(p)
}

// detect selects the encoding by text that starts with the first byte outside ASCII.
func (r *Reader) detect(text []byte) error {
	c := count(text)
	switch {
	case c.invalid == 0 || c.invalid <= c.multibyte:
		return r.use(UTF8)
	case c.adjacent*2 > c.invalid && c.invalid > 3:
		// Western languages have single accented letters. Other scripts have runs.
		return sqlstate.New(sqlstate.InvalidByteSequence, "the text is neither UTF-8 nor Windows-1252, and %w", ErrUnknown)
	}
	err := r.use(Windows1252)
	r.out = &mixGuard{r.raw, r.out}
	return err
}

// counts describes the bytes outside ASCII.
type counts struct {
	multibyte int // valid UTF-8 sequences
	invalid   int // bytes in no valid sequence
	adjacent  int // invalid bytes that follow a byte outside ASCII
}

func count(text []byte) (c counts) {
	for i := asciiPrefix(text); i < len(text); i += asciiPrefix(text[i:]) {
		if len(text) == window && !utf8.FullRune(text[i:]) {
			break
		}
		_, size := utf8.DecodeRune(text[i:])
		if size > 1 {
			c.multibyte++
		} else {
			c.invalid++
			if i > 0 && text[i-1] >= utf8.RuneSelf {
				c.adjacent++
			}
		}
		i += size
	}
	return c
}

// mixGuard fails if text that began as Windows-1252 continues as UTF-8.
type mixGuard struct {
	raw     *bufio.Reader
	decoded io.Reader
}

func (g *mixGuard) Read(p []byte) (int, error) {
	ahead, _ := g.raw.Peek(min(g.raw.Buffered(), 4096))
	if c := count(ahead); c.multibyte > 3+4*c.invalid {
		return 0, sqlstate.New(sqlstate.InvalidByteSequence, "the text mixes Windows-1252 and UTF-8, so %w", ErrUnknown)
	}
	return g.decoded.Read(p)
}

// Script converts a whole text to UTF-8. It leaves line ends as they are.
func Script(data []byte) (string, error) {
	r, err := NewReader(bytes.NewReader(data), "")
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(r)
	if errors.Is(err, ErrUnknown) {
		return "", sqlstate.New(sqlstate.InvalidByteSequence, "%w", ErrUnknown).WithHint("Save the file as UTF-8.")
	}
	if at := FirstInvalid(text); err == nil && at >= 0 {
		line := 1 + max(bytes.Count(text[:at], []byte("\n")), bytes.Count(text[:at], []byte("\r")))
		return "", sqlstate.New(sqlstate.InvalidByteSequence, "line %d has a NUL or bytes that are not valid text", line).
			WithHint("Save the file as UTF-8.")
	}
	return string(text), err
}
