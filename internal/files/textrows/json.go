package textrows

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"

	"skein/sqlstate"
)

// JSONForm is how a file arranges its JSON records.
type JSONForm string

// The forms. Only Lines can resume after a record that is malformed.
const (
	Lines    JSONForm = "lines"    // one record on each line
	Sequence JSONForm = "sequence" // objects of any number of lines, or arrays of them
	// These need the gate compat.TextFileOptions.
	Array  JSONForm = "array"  // one array, whose elements of any kind are the records
	Values JSONForm = "values" // records of any kind and any number of lines
)

// ErrInArray is the cause of the error for a file that ends too early.
var ErrInArray = errors.New("inside the array of records")

// DetectJSONForm returns Lines or Sequence, for the start of a file of objects.
func DetectJSONForm(head []byte) JSONForm {
	text := bytes.TrimLeft(head, jsonSpace)
	if len(text) == 0 {
		return Lines
	}
	end := valueEnd(text)
	if text[0] == '[' || spansLines(text) {
		return Sequence
	}
	line := lineLength(text)
	switch {
	case end > 0 && (line < 0 || end <= line):
		if rest := bytes.TrimLeft(text[end:], " \t"); len(rest) > 0 && rest[0] == '{' {
			return Sequence
		}
	case end > 0, line >= 0 && len(bytes.TrimSpace(text[:line])) == 1:
		return Sequence
	}
	return Lines
}

// spansLines reports whether text is a valid start of JSON records, one of which has several lines. A truncated line of
// JSON Lines can look like that for two lines, so a short record that does not end within text must have more than two.
func spansLines(text []byte) bool {
	const longRecord = 64 << 10
	text = QuoteNonFinite(nil, text)
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		start := d.InputOffset()
		record, err := d.ReadValue()
		if errors.Is(err, io.ErrUnexpectedEOF) {
			rest := bytes.Trim(text[start:], jsonSpace)
			return max(bytes.Count(rest, []byte("\n")), bytes.Count(rest, []byte("\r"))) >= 2 || start == 0 && len(rest) >= longRecord && lineLength(rest) >= 0
		}
		if err != nil || lineLength(record) >= 0 {
			return err == nil
		}
	}
}

const jsonSpace = " \t\r\n"

// JSON is the Scanner of JSON records. Its blocks have rows but no cells, and the syntax
// of a row is not checked.
type JSON struct {
	input
	form    JSONForm
	rows    int
	inArray bool       // of the form Sequence
	array   arrayState // of the form Array
	afterCR bool
}

// NewJSON returns a scanner of records of at most maxRow bytes, for a table of so many
// columns.
func NewJSON(r io.Reader, form JSONForm, columns, maxRow int) *JSON {
	return &JSON{input: input{r: r, maxRow: maxRow, line: 1}, form: form, rows: min(blockRows, 1+blockCells/(1+columns))}
}

// Next implements Scanner.
func (s *JSON) Next(b *Block) (bool, error) {
	more, err := s.begin(b)
	if err == nil && !more && (s.inArray || s.array.isOpen()) {
		err = sqlstate.New(sqlstate.BadCopyFormat, "the file ends in line %d, %w", s.line, ErrInArray)
	}
	if !more || err != nil {
		return false, err
	}
	pos, limit := 0, s.limit(b.Data)
	for pos < len(b.Data) && pos < blockBytes && len(b.Rows) < s.rows {
		separates, err := s.separates(b.Data[pos])
		if err != nil {
			return false, err
		}
		if separates {
			s.countLines(b.Data[pos : pos+1])
			pos++
			continue
		}
		s.stopped = pos >= limit
		if s.stopped {
			break
		}
		text := b.Data[pos:]
		var n int
		if s.form == Lines || s.form == Sequence && text[0] != '{' {
			n = lineLength(text)
		} else {
			n = valueLength(text)
		}
		if n < 0 && s.eof {
			n = len(text)
		}
		if n >= 0 {
			b.Rows = append(b.Rows, Row{Line: s.line, start: int32(pos), end: int32(pos + n)})
			s.afterCR = false
			if s.form != Lines {
				s.countLines(text[:n])
			}
			if s.form == Array {
				s.array = afterElement
			}
			pos += n
			continue
		}
		if pos > 0 {
			break
		}
		if grown, err := s.grow(b); err != nil {
			return false, err
		} else if !grown {
			return false, sqlstate.New(sqlstate.ProgramLimitExceeded, "the JSON record that starts in line %d is %w of %d bytes", s.line, ErrTooLong, s.maxRow)
		}
		limit = s.limit(b.Data)
	}
	s.end(b, pos, len(b.Data))
	return true, nil
}

// separates reports whether c may stand between records. It follows the enclosing array.
func (s *JSON) separates(c byte) (bool, error) {
	switch {
	case c == ' ', c == '\t', c == '\r', c == '\n', c == ',' && s.inArray:
		return true, nil
	case s.form == Array:
		startsElement, err := s.array.follow(c, s.line)
		return !startsElement, err
	case s.form == Sequence && (c == '[' && !s.inArray || c == ']' && s.inArray):
		s.inArray = !s.inArray
		return true, nil
	}
	return false, nil
}

func (s *JSON) countLines(text []byte) {
	for _, c := range text {
		if c == '\r' || c == '\n' && !s.afterCR {
			s.line++
		}
		s.afterCR = c == '\r'
	}
}

// lineLength returns the position of the first CR or LF, or -1.
func lineLength(text []byte) int {
	const step = 512 // keeps the search for LF short in a file that has only CR
	for from := 0; from < len(text); from += step {
		part := text[from:min(from+step, len(text))]
		lf := bytes.IndexByte(part, '\n')
		if lf >= 0 {
			part = part[:lf]
		}
		if cr := bytes.IndexByte(part, '\r'); cr >= 0 {
			return from + cr
		}
		if lf >= 0 {
			return from + lf
		}
	}
	return -1
}

// valueEnd returns the length of the object or array at the start of text, or -1.
func valueEnd(text []byte) int {
	depth, inString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case inString:
			if c == '\\' {
				i++
			}
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			if depth--; depth <= 0 {
				return i + 1
			}
		}
	}
	return -1
}
