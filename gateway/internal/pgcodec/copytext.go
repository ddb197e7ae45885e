package pgcodec

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"skein/columnar"
	"skein/internal/exec/scalar/textfn"
	"skein/sql/bind"
)

// lineScanner finds the ends of lines in text and CSV. It keeps its state between messages.
type lineScanner struct {
	ending          string // the first line's terminator, which all lines must have
	quoted, escaped bool
	plain           bool  // the line has no backslash in text, and no quote in CSV
	breaks          int64 // the line breaks inside quoted fields of the line
}

// scan returns the position of the first CR or LF that is not escaped or quoted, or -1.
func (s *lineScanner) scan(p []byte, f *bind.CopyFormat) int {
	special, usual, other := byte('\\'), byte('\n'), byte('\r')
	if f.CSV {
		special = f.Quote
	}
	if s.ending == "\r" {
		usual, other = other, usual
	}
	if s.plain {
		line, end := p, bytes.IndexByte(p, usual)
		if end >= 0 {
			line = p[:end]
		}
		if at := bytes.IndexByte(line, other); at >= 0 {
			line, end = p[:at], at
		}
		s.plain = bytes.IndexByte(line, special) < 0
		if s.plain {
			return end
		}
	}
	for i, c := range p {
		switch {
		case s.escaped && (!f.CSV || c == f.Quote || c == f.Escape):
			s.escaped = false
		case c == special:
			s.quoted, s.escaped = f.CSV && !s.quoted, !f.CSV
		case !s.quoted && (c == '\n' || c == '\r'):
			return i
		case s.quoted:
			s.escaped = c == f.Escape
			if c == usual {
				s.breaks++
			}
		}
	}
	return -1
}

// nextLine returns a line without its end. It is valid until the next call.
func (r *CopyReader) nextLine() ([]byte, error) {
	in, s := &r.in, &r.text
	*s, in.pending = lineScanner{ending: s.ending, plain: true}, in.pending[:0]
	end := -1
	for end < 0 {
		if err := in.fill(); err == io.EOF && len(in.pending) > 0 {
			return in.pending, nil
		} else if err != nil {
			return nil, err
		}
		if end = s.scan(in.rest, &r.format); end < 0 {
			if err := in.keep(len(in.rest)); err != nil {
				return nil, err
			}
		}
	}
	line, ending := in.rest[:end], "\n"
	if len(in.pending) > 0 || end > in.limit || end == len(in.rest)-1 && in.rest[end] == '\r' { // An LF may be in the next message.
		if err := in.keep(end); err != nil {
			return nil, err
		}
		line, end = in.pending, 0
	}
	last := in.rest[end]
	in.rest = in.rest[end+1:]
	if last == '\r' {
		if err := in.fill(); err != nil && err != io.EOF {
			return nil, err
		}
		if ending = "\r"; s.ending != "\r" && len(in.rest) > 0 && in.rest[0] == '\n' {
			ending, in.rest = "\r\n", in.rest[1:]
		}
	}
	// psql ends the data of a script with the script's own kind of line.
	s.ending = cmp.Or(s.ending, ending)
	if s.ending != ending && string(line) != endMarker {
		return nil, r.strayBreak(last)
	}
	return line, nil
}

func (r *CopyReader) strayBreak(c byte) error {
	name := "newline"
	if c == '\r' {
		name = "carriage return"
	}
	if r.format.CSV {
		return badCopy("unquoted %s found in data", name).WithHint("Use quoted CSV field to represent %s, and end all lines alike.", name)
	}
	return badCopy("literal %s found in data", name).WithHint(`Use "\%c" to represent %s, and end all lines alike.`, controlLetters[c], name)
}

// field is a part of a line.
type field struct {
	text []byte // without escapes and quotes
	kind fieldKind
}

type fieldKind uint8

const (
	valueField fieldKind = iota
	nullField
	defaultField
)

// kindOf classifies a field by its raw text. A quoted field never matches the NULL or DEFAULT marker.
func (r *CopyReader) kindOf(raw []byte) fieldKind {
	switch {
	case string(raw) == r.format.Null:
		return nullField
	case r.format.Default != nil && string(raw) == *r.format.Default:
		return defaultField
	}
	return valueField
}

// readFields returns the next line, and splits it into r.fields unless it is skipped.
func (r *CopyReader) readFields(skip bool) ([]byte, error) {
	r.line++
	line, err := r.nextLine()
	r.line += r.text.breaks
	switch {
	case err != nil:
	case string(line) == endMarker:
		return nil, r.in.drain()
	case r.format.Encoding != "":
		r.recode, err = textfn.Convert(r.recode[:0], line, []byte(r.format.Encoding), utf8Name)
		line = r.recode
	default:
		err = checkText(line)
	}
	if err != nil {
		return nil, r.invalid(err, "")
	}
	if skip {
		return line, nil
	}
	if err := r.split(line); err != nil {
		return nil, r.invalid(err, excerpt(line))
	}
	return line, nil
}

// split fills r.fields. It stops after the first field that has no column.
func (r *CopyReader) split(line []byte) (err error) {
	r.fields = r.fields[:0]
	if r.text.plain {
		start, delimiter := 0, r.format.Delimiter
		for i, c := range line {
			if c == delimiter {
				r.fields = append(r.fields, field{line[start:i], r.kindOf(line[start:i])})
				if len(r.fields) > len(r.columns) {
					return nil
				}
				start = i + 1
			}
		}
		r.fields = append(r.fields, field{line[start:], r.kindOf(line[start:])})
		return nil
	}
	r.decode = slices.Grow(r.decode[:0], len(line)) // The fields point into this buffer, so it must not be reallocated.
	for len(r.fields) <= len(r.columns) {
		start, end := len(r.decode), 0
		if r.format.CSV {
			r.decode, end, err = unquote(r.decode, line, &r.format)
		} else {
			r.decode, end, err = unescape(r.decode, line, r.format.Delimiter)
		}
		f := field{r.decode[start:], r.kindOf(line[:end])}
		if err != nil && (f.kind == valueField || r.format.CSV) {
			return err
		}
		r.fields = append(r.fields, f)
		if end == len(line) {
			break
		}
		line = line[end+1:]
	}
	return nil
}

// unquote appends the first field of a line of CSV, and returns where it ends.
func unquote(dst, line []byte, f *bind.CopyFormat) (_ []byte, end int, err error) {
	quoted := false
	for ; end < len(line) && (quoted || line[end] != f.Delimiter); end++ {
		switch c := line[end]; {
		case quoted && c == f.Escape && end+1 < len(line) && (line[end+1] == f.Escape || line[end+1] == f.Quote):
			end++
			dst = append(dst, line[end])
		case c == f.Quote:
			quoted = !quoted
		default:
			dst = append(dst, c)
		}
	}
	if quoted {
		err = badCopy("unterminated CSV quoted field")
	}
	return dst, end, err
}

// unescape appends the first field of a line of text, and returns where it ends, also after an error.
func unescape(dst, line []byte, delimiter byte) (_ []byte, end int, err error) {
	start, anyByte := len(dst), false
	for end < len(line) && line[end] != delimiter {
		c := line[end]
		if end++; c == '\\' {
			if end == len(line) {
				break
			}
			if line[end] == '.' {
				err = badCopy("end-of-copy marker is not alone on its line").WithHint(`Write \\ for a backslash.`)
			}
			var size int
			c, size = escapedByte(line[end:])
			end, anyByte = end+size, anyByte || c == 0 || c >= utf8.RuneSelf
		}
		dst = append(dst, c)
	}
	if anyByte && err == nil {
		err = checkText(dst[start:])
	}
	return dst, end, err
}

// escapedByte reads what follows a backslash.
func escapedByte(p []byte) (c byte, size int) {
	if at := strings.IndexByte("bfnrtv", p[0]); at >= 0 {
		return "\b\f\n\r\t\v"[at], 1
	}
	digits, first := "01234567", 0
	if p[0] == 'x' {
		digits, first = "0123456789abcdef", 1
	}
	for size = first; size < min(len(p), 3); size++ {
		d := p[size]
		if d >= 'A' && d <= 'F' {
			d += 'a' - 'A'
		}
		value := strings.IndexByte(digits, d)
		if value < 0 {
			break
		}
		c = c*byte(len(digits)) + byte(value)
	}
	if size == first {
		return p[0], 1
	}
	return c, size
}

func (r *CopyReader) readHeader() error {
	line, err := r.readFields(!r.format.MatchHeader)
	if err != nil || !r.format.MatchHeader {
		return err
	}
	if len(r.fields) != len(r.columns) {
		return r.invalid(badCopy("wrong number of fields in header line: expected %d", len(r.columns)), excerpt(line))
	}
	for i, f := range r.fields {
		if name := r.columns[i].Name; f.kind == nullField || string(f.text) != name {
			return r.invalid(badCopy("column name mismatch in header line field %d: got %.100q, expected %q", i+1, f.text, name), excerpt(line))
		}
	}
	return nil
}

// readLine is readRow for text and CSV.
func (r *CopyReader) readLine() (int, error) {
	if r.line == 0 && r.format.Header {
		if err := r.readHeader(); err != nil {
			return 0, err
		}
	}
	line, err := r.readFields(false)
	switch {
	case err != nil:
		return 0, err
	case len(r.fields) > len(r.columns):
		return 0, r.invalid(badCopy("extra data after last expected column"), excerpt(line))
	case len(r.fields) < len(r.columns):
		return 0, r.invalid(badCopy("missing data for column %q", r.columns[len(r.fields)].Name), excerpt(line))
	}
	for i, f := range r.fields {
		c := &r.columns[i]
		if c.defaults != nil {
			columnar.AppendFixed(c.defaults, f.kind == defaultField)
		}
		switch {
		case f.kind == defaultField, f.kind == nullField && !r.format.ForceNotNull[i],
			f.kind == valueField && r.format.ForceNull[i] && string(f.text) == r.format.Null:
			c.values.AppendNull()
		default:
			if err := c.values.AppendBytes(c.fit(f.text)); err != nil {
				return 0, err
			}
		}
	}
	return len(line), nil
}
