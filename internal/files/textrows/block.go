// Package textrows splits CSV and JSON text into blocks of rows.
//
// A scanner reads UTF-8 in one goroutine. Each block owns its memory, so other goroutines
// can convert blocks while the scanner goes on. A malformed row does not end the scan: the
// block lists it, and the scanner resumes at the next line.
package textrows

import (
	"errors"
	"io"
	"slices"

	"skein/internal/files/textenc"
	"skein/sqlstate"
)

// Bounds of a block. A single row may exceed blockBytes.
const (
	blockBytes = 1 << 20
	blockRows  = 16 << 10
	blockCells = 256 << 10
)

// Bounds of a row.
const (
	DefaultMaxRow = 16 << 20
	LargestMaxRow = 200 << 20
	// MaxFields is how many fields of a row are kept if the width is not known.
	MaxFields = 10_000
)

// Kind says how a file spells a value.
type Kind uint8

// The kinds of cells.
const (
	Bare     Kind = iota // an unquoted CSV field, or a JSON number or boolean
	Quoted               // a quoted CSV field or a JSON string, without quotes and escapes
	Null                 // a JSON null, or a missing key or field
	Document             // a JSON array or object
)

// Cell locates one value in a block's data.
type Cell struct{ start, end uint32 }

const kindShift = 30

// NewCell returns the cell of Data[start:end].
func NewCell(kind Kind, start, end int) Cell {
	return Cell{uint32(start), uint32(end) | uint32(kind)<<kindShift}
}

// Kind returns how the value was spelled.
func (c Cell) Kind() Kind { return Kind(c.end >> kindShift) }

// Text returns the value from its block's data.
func (c Cell) Text(data []byte) []byte { return data[c.start : c.end&(1<<kindShift-1)] }

// Row locates one record of a file.
type Row struct {
	Line       int64 // of its first byte, from 1
	start, end int32 // in Data, without the line end
	first, n   int32 // in Cells
}

// BadRow is a record that cannot be read.
type BadRow struct {
	Row
	Err *sqlstate.Error
}

// The causes of a BadRow's error that an option of the reader can remove.
var (
	ErrUnclosed   = errors.New("a quote is not closed")
	ErrAfterQuote = errors.New("a quoted field has text after its closing quote")
	ErrWidth      = errors.New("fields")
	ErrTooLong    = errors.New("longer than the limit")
	ErrEncoding   = errors.New("not valid UTF-8")
)

// Block is a run of rows. If all rows have w fields, field c of row r is Cells[r*w+c].
type Block struct {
	// Data holds the input, and after it the values that had escapes.
	Data  []byte
	Rows  []Row
	Cells []Cell
	Bad   []BadRow
}

// Raw returns a row as the file has it.
func (b *Block) Raw(r Row) []byte { return b.Data[r.start:r.end] }

// Fields returns the cells of a CSV row.
func (b *Block) Fields(r Row) []Cell { return b.Cells[r.first : r.first+r.n] }

func (b *Block) reset() {
	if cap(b.Data) > 4*blockBytes { // after a long row
		b.Data = nil
	}
	b.Data, b.Rows, b.Cells, b.Bad = b.Data[:0], b.Rows[:0], b.Cells[:0], b.Bad[:0]
}

// checkText moves the rows that are not valid SQL text to Bad. The rows lie in Data[:end].
func (b *Block) checkText(end int) {
	if textenc.FirstInvalid(b.Data[:end]) < 0 {
		return
	}
	rows, cells := b.Rows[:0], b.Cells[:0]
	for _, r := range b.Rows {
		raw := b.Raw(r)
		switch at := textenc.FirstInvalid(raw); {
		case at < 0:
			fields := b.Fields(r)
			r.first = int32(len(cells))
			rows, cells = append(rows, r), append(cells, fields...)
		case raw[at] == 0:
			b.Bad = append(b.Bad, BadRow{r, sqlstate.New(sqlstate.InvalidByteSequence, "the row has a NUL byte after %q, which SQL text cannot hold", raw[max(0, at-20):at])})
		default:
			b.Bad = append(b.Bad, BadRow{r, sqlstate.New(sqlstate.InvalidByteSequence, "the text %q is %w", raw[max(0, at-20):at+1], ErrEncoding)})
		}
	}
	b.Rows, b.Cells = rows, cells
}

// Scanner yields the blocks of one file.
type Scanner interface {
	// Next fills b and reports false at the end. A block may have no rows.
	Next(b *Block) (bool, error)
}

// input hands the text of a file to blocks.
type input struct {
	bound
	r      io.Reader
	maxRow int
	line   int64 // of the next byte
	// back[from:] was read but is in no row yet. It precedes the rest of r.
	back    []byte
	from    int
	drained bool // r has ended
	eof     bool // the block has the end of the text
}

// begin starts a block with the unread text, and reports whether there is any.
func (in *input) begin(b *Block) (bool, error) {
	if b.reset(); in.stopped {
		return false, nil
	}
	err := in.fill(b, in.wanted())
	return len(b.Data) > 0, err
}

// fill reads until Data has n bytes or the text ends. Small files get small buffers.
func (in *input) fill(b *Block, n int) error {
	taken := min(n-len(b.Data), len(in.back)-in.from)
	b.Data, in.from = append(b.Data, in.back[in.from:in.from+taken]...), in.from+taken
	for !in.drained && len(b.Data) < n {
		if len(b.Data) == cap(b.Data) {
			b.Data = slices.Grow(b.Data, min(n-len(b.Data), max(3*len(b.Data), 16<<10)))
		}
		got, err := in.r.Read(b.Data[len(b.Data):min(n, cap(b.Data))])
		b.Data = b.Data[:len(b.Data)+got]
		in.drained = err == io.EOF
		if err != nil && !in.drained {
			return err
		}
	}
	in.eof = in.drained && in.from == len(in.back)
	return nil
}

// grow reads more of a row that fills all of Data. It reports false at the limit.
func (in *input) grow(b *Block) (bool, error) {
	const lookahead = 16 // for the end of a row that has the largest size
	most := max(in.maxRow+lookahead, blockBytes)
	if len(b.Data) >= most {
		return false, nil
	}
	return true, in.fill(b, min(2*len(b.Data), most))
}

// end keeps Data[pos:size] for the next block.
func (in *input) end(b *Block, pos, size int) {
	if rest := b.Data[pos:size]; len(rest) <= in.from {
		in.from -= len(rest)
		copy(in.back[in.from:], rest)
	} else {
		in.back, in.from = slices.Concat(rest, in.back[in.from:]), 0
	}
	in.advance(b.Data[:pos])
	b.checkText(pos)
}

func (in *input) tooLong() *sqlstate.Error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "line %d is %w of %d bytes", in.line, ErrTooLong, in.maxRow)
}
