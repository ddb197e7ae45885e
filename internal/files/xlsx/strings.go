package xlsx

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"skein/sqlstate"
)

// Bounds of the shared strings.
const (
	maxStrings     = 1 << 25
	maxStringBytes = 1<<32 - 1
)

// heldStringBytes is the size of the shared strings that stay in memory. Tests lower it.
var heldStringBytes = 32 << 20

// sharedStrings is the table of the texts that cells name by number. The first ones are in
// memory, and the rest in a temporary file without a name.
type sharedStrings struct {
	ends    []uint32 // of each string, in held followed by the file
	held    []byte
	file    *os.File
	pending []byte // for the file
	// Cells name new strings in the order of the table, so the file is read ahead.
	window      []byte
	windowStart int
}

// read consumes the root of the part.
func (s *sharedStrings) read(x *lexer) {
	var text []byte
	size := int64(0)
	x.each("si", func() {
		text = x.richText(text[:0])
		if size += int64(len(text)); size > maxStringBytes || len(s.ends) == maxStrings {
			x.exceed("more than %d different texts, or more than 4 GiB of them", maxStrings)
		}
		s.ends = append(s.ends, uint32(size))
		if size <= int64(heldStringBytes) {
			s.held = append(s.held, text...)
		} else {
			s.pending = append(s.pending, text...)
			if len(s.pending) >= 1<<20 && x.err == nil {
				x.err = s.flush()
			}
		}
	})
	if len(s.pending) > 0 && x.err == nil {
		x.err = s.flush()
	}
	s.pending = nil
}

func (s *sharedStrings) flush() (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "skein-workbook-*")
		if err == nil {
			err = os.Remove(s.file.Name())
		}
	}
	if err == nil {
		_, err = s.file.Write(s.pending)
	}
	s.pending = s.pending[:0]
	return temporaryError(err)
}

func temporaryError(err error) error {
	if err == nil {
		return nil
	}
	return sqlstate.New(sqlstate.IOError, "keeping the workbook's texts in the temporary folder, which TMPDIR selects: %w", err)
}

// append appends string i, which exists.
func (s *sharedStrings) append(dst []byte, i int) ([]byte, error) {
	start, end := 0, int(s.ends[i])
	if i > 0 {
		start = int(s.ends[i-1])
	}
	if end <= len(s.held) {
		return append(dst, s.held[start:end]...), nil
	}
	const readAhead = 64 << 10
	if windowEnd := s.windowStart + len(s.window); start < s.windowStart || end > windowEnd {
		// A string that is far from the window is a repeated one, and leaves the window alone.
		if start != len(s.held) && (start < s.windowStart || start > windowEnd+readAhead) {
			return s.appendRange(dst, start, end)
		}
		var err error
		s.windowStart = start
		s.window, err = s.appendRange(s.window[:0], start, max(end, min(start+readAhead, int(s.ends[len(s.ends)-1]))))
		if err != nil {
			return dst, err
		}
	}
	return append(dst, s.window[start-s.windowStart:end-s.windowStart]...), nil
}

func (s *sharedStrings) appendRange(dst []byte, start, end int) ([]byte, error) {
	out := slices.Grow(dst, end-start)[:len(dst)+end-start]
	if _, err := s.file.ReadAt(out[len(dst):], int64(start-len(s.held))); err != nil {
		return dst, temporaryError(err)
	}
	return out, nil
}

func (s *sharedStrings) close() error {
	if s == nil || s.file == nil {
		return nil
	}
	return temporaryError(s.file.Close())
}

// richText consumes a string item, and appends the text of its runs. It leaves out the phonetic
// runs, which spell the same text again.
func (x *lexer) richText(dst []byte) []byte {
	for x.child() {
		switch string(x.name) {
		case "t":
			dst = x.escapedText(dst)
		case "r":
			dst = x.richText(dst)
		default:
			x.skip()
		}
	}
	return dst
}

// escapedText is text for an element in which _xHHHH_ stands for a UTF-16 code unit.
func (x *lexer) escapedText(dst []byte) []byte {
	start := len(dst)
	dst = x.text(dst)
	if !utf8.Valid(dst[start:]) {
		x.fail("the text %.40q is not UTF-8", dst[start:])
	}
	return dst[:start+len(decodeUnits(dst[start:]))]
}

// decodeUnits resolves the escapes of p in place.
func decodeUnits(p []byte) []byte {
	const size = len("_xHHHH_")
	unit := func(p []byte) rune {
		if len(p) >= size && p[0] == '_' && p[1] == 'x' && p[size-1] == '_' {
			if n, err := strconv.ParseUint(string(p[2:size-1]), 16, 16); err == nil {
				return rune(n)
			}
		}
		return -1
	}
	at := bytes.Index(p, []byte("_x"))
	if at < 0 {
		return p
	}
	for out, rest := p[:at], p[at:]; ; {
		switch r := unit(rest); {
		case len(rest) == 0:
			return out
		case utf8.ValidRune(r):
			out, rest = utf8.AppendRune(out, r), rest[size:]
		case r > 0 && utf16.DecodeRune(r, unit(rest[size:])) != utf8.RuneError:
			out, rest = utf8.AppendRune(out, utf16.DecodeRune(r, unit(rest[size:]))), rest[2*size:]
		default:
			out, rest = append(out, rest[0]), rest[1:]
		}
	}
}
