package textrows

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/bits"

	"skein/sqlstate"
)

// Delimiters are those that are detected.
const Delimiters = "\t;|,"

// Dialect is the syntax of a CSV file. A quote is special only at the start of a field.
type Dialect struct {
	Delimiter string // not empty
	Quote     byte   // 0 for none
	// Escape makes the next quote or escape in a quoted field literal. It is 0 if quotes
	// are doubled.
	Escape  byte
	Comment string // a row that starts with it is ignored; "" for none
	// BareCR makes a carriage return alone a line end. LF and CRLF always are.
	BareCR bool
	// SkipSpace ignores spaces at the start of a field.
	SkipSpace bool
}

// Shape says which rows of a CSV file are data.
type Shape struct {
	// Width is the number of fields of a row. Blank lines are ignored if it is above 1.
	// With 0, every line is a row.
	Width     int
	SkipLines int  // lines to ignore first, without regard to quotes
	Header    bool // the first row after them is ignored too
	// SkipEmpty ignores the rows after line EmptyAfter in which no field has a value.
	SkipEmpty  bool
	EmptyAfter int64
	// Ragged expects rows of other widths. Empty fields beyond Width are dropped, and a row that Dialect.HidesRows is
	// taken to be one malformed line. With Pad, the fields that a row lacks are Null.
	Ragged bool `json:",omitempty"`
	Pad    bool `json:",omitempty"`
}

// CSV is the Scanner of delimited text.
type CSV struct {
	input
	dialect Dialect
	shape   Shape
	// These count the rows so far in which no field has a value: the kept and the ignored.
	EmptyRows, SkippedRows int64
}

// NewCSV returns a scanner of rows of at most maxRow bytes.
func NewCSV(r io.Reader, d Dialect, shape Shape, maxRow int) *CSV {
	return &CSV{input: input{r: r, maxRow: maxRow, line: 1}, dialect: d, shape: shape}
}

// outcome is the result of scanning one row.
type outcome uint8

const (
	complete   outcome = iota
	incomplete         // more input decides
	ignored
	unclosed   // a quote has no partner
	afterQuote // text follows a closing quote
)

// extent is what a row takes of the input.
type extent struct {
	end, next int // before and after the line end
	breaks    int // line ends inside quotes
	fields    int
}

// Next implements Scanner.
func (s *CSV) Next(b *Block) (bool, error) {
	if more, err := s.begin(b); !more || err != nil {
		return false, err
	}
	text, pos, limit := b.Data, 0, s.limit(b.Data)
	for pos < len(text) && pos < blockBytes && len(b.Rows)+len(b.Bad) < blockRows && len(b.Cells) < blockCells {
		if pos >= limit && s.shape.SkipLines == 0 && !s.shape.Header {
			s.stopped = true
			break
		}
		first, size := len(b.Cells), len(b.Data)
		e, result := s.scan(b, text, pos)
		if s.shape.Ragged && result == complete && e.fields != s.shape.Width {
			result = s.fit(b, text[pos:e.end], first, &e)
		}
		if result == complete {
			s.accept(b, Row{s.line, int32(pos), int32(e.end), int32(first), int32(len(b.Cells) - first)}, e.fields)
			pos, s.line = e.next, s.line+1+int64(e.breaks)
			continue
		}
		b.Cells, b.Data = b.Cells[:first], b.Data[:size]
		// The end of a malformed row cannot be found reliably, so the row is taken to be one line.
		e, whole := s.lineAt(text, pos)
		if result == incomplete || !whole {
			if pos > 0 {
				break
			}
			grown, err := s.grow(b)
			if err != nil {
				return false, err
			}
			if text, limit = b.Data, s.limit(b.Data); grown {
				continue
			}
			if !whole {
				return false, s.tooLong()
			}
		}
		if result == ignored {
			s.shape.SkipLines = max(0, s.shape.SkipLines-1)
		} else {
			b.Bad = append(b.Bad, BadRow{Row{Line: s.line, start: int32(pos), end: int32(e.end)}, s.quoteError(result)})
		}
		pos, s.line = e.next, s.line+1
	}
	s.end(b, pos, len(text))
	return true, nil
}

func (s *CSV) quoteError(result outcome) *sqlstate.Error {
	switch result {
	case afterQuote:
		return sqlstate.New(sqlstate.BadCopyFormat, "%w", ErrAfterQuote)
	case unclosed:
		return sqlstate.New(sqlstate.BadCopyFormat, "%w", ErrUnclosed)
	}
	return sqlstate.New(sqlstate.BadCopyFormat, "%w within the row limit of %d bytes", ErrUnclosed, s.maxRow)
}

// accept adds a row whose cells are the last of the block, or removes its cells.
func (s *CSV) accept(b *Block, r Row, fields int) {
	width := s.shape.Width
	first := b.Cells[r.first]
	empty := width > 0 && (first.start == first.end || fields != width) && b.isEmpty(r, fields != width)
	switch {
	case s.shape.Header:
		s.shape.Header = false
	case empty && fields != width:
	case empty && s.shape.SkipEmpty && r.Line > s.shape.EmptyAfter:
		s.SkippedRows++
	case fields == width || width == 0:
		if empty {
			s.EmptyRows++
		}
		b.Rows = append(b.Rows, r)
		return
	default:
		b.Bad = append(b.Bad, BadRow{r, sqlstate.New(sqlstate.BadCopyFormat, "wrong number of %w: found %d, expected %d", ErrWidth, fields, width)})
	}
	b.Cells = b.Cells[:r.first]
}

// blanks includes the character with which DOS programs end a file.
const blanks = " \t\r\x1a"

// isEmpty reports whether no field of a row has quotes or text. Blanks count as text unless
// trim is set.
func (b *Block) isEmpty(r Row, trim bool) bool {
	for _, c := range b.Fields(r) {
		if c.start != c.end && (!trim || c.Kind() != Bare || len(bytes.Trim(c.Text(b.Data), blanks)) > 0) {
			return false
		}
	}
	return true
}

// lineEnd returns the length of the line end at text[i]. It is 0 for none, and -1 if more
// input decides.
func (s *CSV) lineEnd(text []byte, i int) int {
	switch rest := text[i:]; {
	case rest[0] == '\n':
		return 1
	case rest[0] != '\r':
		return 0
	case len(rest) < 3 && !s.eof:
		return -1
	case bytes.HasPrefix(rest, []byte("\r\n")):
		return 2
	case bytes.HasPrefix(rest, []byte("\r\r\n")): // CRLF that was written in text mode on Windows
		return 3
	case s.dialect.BareCR || len(rest) == 1:
		return 1
	}
	return 0
}

// lineAt finds the end of the line at pos.
func (s *CSV) lineAt(text []byte, pos int) (e extent, whole bool) {
	for i := pos; i < len(text); i++ {
		if n := s.lineEnd(text, i); n != 0 {
			return extent{end: i, next: i + n}, n > 0
		}
	}
	return extent{end: len(text), next: len(text)}, s.eof
}

// scan appends the cells of the row at pos.
func (s *CSV) scan(b *Block, text []byte, pos int) (e extent, result outcome) {
	d := &s.dialect
	if s.shape.SkipLines > 0 || d.Comment != "" && hasPrefix(text[pos:], d.Comment) {
		return e, ignored
	}
	delimiter, single := d.Delimiter[0], len(d.Delimiter) == 1
	delimiters := ones * uint64(delimiter)
	room := max(s.shape.Width+1, MaxFields)
	for i := pos; ; i += len(d.Delimiter) {
		if single && !d.SkipSpace && e.fields < room {
			n := len(b.Cells)
			b.Cells, i = plainFields(b.Cells, text, i, room-e.fields, delimiter, d.Quote)
			e.fields += len(b.Cells) - n
		}
		for d.SkipSpace && i < len(text) && text[i] == ' ' {
			i++
		}
		var cell Cell
		start, quoted := i, i < len(text) && text[i] == d.Quote && d.Quote != 0
		if quoted {
			if cell, i, result = s.quoted(b, text, i, &e); result != complete {
				return e, result
			}
		}
		// Find the delimiter or the line end, eight bytes at a time.
		end, from := 0, i
		for ; i < len(text); i++ {
			if i+8 <= len(text) {
				w := binary.LittleEndian.Uint64(text[i:])
				x := w ^ delimiters
				found := ((x-ones)&^x | (w-ones*('\r'+1))&^w) & highBits
				if found == 0 {
					i += 7
					continue
				}
				i += bits.TrailingZeros64(found) >> 3
			}
			if text[i] == delimiter && (single || hasPrefix(text[i:], d.Delimiter)) {
				break
			}
			if end = s.lineEnd(text, i); end != 0 {
				break
			}
		}
		if end < 0 || i == len(text) && !s.eof {
			return e, incomplete
		}
		if !quoted {
			cell = Cell{uint32(start), uint32(i)}
		} else if i > from && len(bytes.Trim(text[from:i], " ")) > 0 {
			return e, afterQuote
		}
		e.fields++
		if e.fields <= room {
			b.Cells = append(b.Cells, cell)
		}
		if end > 0 || i == len(text) {
			e.end, e.next = i, i+end
			return e, complete
		}
	}
}

const ones, highBits = 0x0101010101010101, 0x8080808080808080

// plainFields is the fast path of scan. It appends the unquoted fields from text[start] on
// that end in the delimiter, and returns the start of the first other field. It may exceed
// limit by one word of fields.
func plainFields(cells []Cell, text []byte, start, limit int, delimiter, quote byte) ([]Cell, int) {
	delimiters := ones * uint64(delimiter)
	limit += len(cells)
	for at := start; at+8 < len(text) && text[start] != quote && len(cells) < limit; at += 8 {
		// The high bit of a byte of found is set if that byte is the delimiter or at most CR.
		w := binary.LittleEndian.Uint64(text[at:])
		x := w ^ delimiters
		found := ^((x&^highBits + ones*0x7f | x) & (w&^highBits + ones*(0x7f-'\r') | w)) & highBits
		for ; found != 0; found &= found - 1 {
			end := at + bits.TrailingZeros64(found)>>3
			if text[end] != delimiter || text[start] == quote {
				return cells, start
			}
			cells, start = append(cells, Cell{uint32(start), uint32(end)}), end+1
		}
	}
	return cells, start
}

func hasPrefix(text []byte, prefix string) bool {
	return len(text) >= len(prefix) && string(text[:len(prefix)]) == prefix
}

// quoted reads the field whose opening quote is text[open], and returns the position after
// its closing quote.
func (s *CSV) quoted(b *Block, text []byte, open int, e *extent) (_ Cell, after int, _ outcome) {
	quote, escape := s.dialect.Quote, s.dialect.Escape
	start, escaped := open+1, false
	end := start
	for ; ; end++ {
		n := bytes.IndexByte(text[end:], quote)
		switch {
		case n < 0 && s.eof:
			return Cell{}, 0, unclosed
		case n < 0, end+n+1 == len(text) && !s.eof:
			return Cell{}, 0, incomplete
		}
		end += n
		if escape != 0 {
			escapes := 0
			for text[end-1-escapes] == escape {
				escapes++
			}
			if escapes%2 == 1 {
				continue
			}
		} else if end+1 < len(text) && text[end+1] == quote {
			end, escaped = end+1, true
			continue
		}
		break
	}
	value := text[start:end]
	e.breaks += bytes.Count(value, []byte{'\n'})
	if s.dialect.BareCR {
		e.breaks += bytes.Count(value, []byte{'\r'}) - bytes.Count(value, []byte("\r\n"))
	}
	if escape == 0 {
		escape = quote
	} else {
		escaped = bytes.IndexByte(value, escape) >= 0
	}
	if !escaped {
		return NewCell(Quoted, start, end), end + 1, complete
	}
	at := len(b.Data)
	for i := 0; i < len(value); i++ {
		if value[i] == escape && i+1 < len(value) && (value[i+1] == quote || value[i+1] == escape) {
			i++
		}
		b.Data = append(b.Data, value[i])
	}
	return NewCell(Quoted, at, len(b.Data)), end + 1, complete
}
