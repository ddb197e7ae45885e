package shred

import (
	"cmp"
	"fmt"
	"math/bits"

	"skein/columnar"
	"skein/internal/types/docpath"
)

// cursor is the position of a Reader in the field of one step.
type cursor struct {
	next, limit    int // the index of the next value, and the one after the last that the current block needs
	values, scales window
	stored         []byte // the presence of all blocks
	presence       *blockPresence
	block          int               // of presence, plus 1
	starts         *[stripRows][]int // of a remainder: where the other members of its object begin in each line
}

// window is some consecutive values of a piece.
type window struct {
	first, size int
	stride      int // 0 for a constant, and otherwise 1
	words       []int64
	data        []byte
	offsets     []int32
	codes       []int32
	vector      *columnar.Vector
	padded      []byte // the memory of short data
}

func (w *window) has(i int) bool     { return uint(i-w.first) < uint(w.size) }
func (w *window) at(i int) int       { return (i - w.first) * w.stride }
func (w *window) word(i int) int64   { return w.words[w.at(i)] }
func (w *window) boolean(i int) byte { return w.data[w.at(i)] }

func (w *window) text(i int) []byte {
	if i = w.at(i); w.codes != nil {
		i = int(w.codes[i])
	}
	return w.data[w.offsets[i]:w.offsets[i+1]]
}

// spans sets out to where the strings from one on lie in data.
func (w *window) spans(out []span, from int) {
	at, offsets, stride := w.at(from), w.offsets, w.stride
	if w.codes != nil {
		for i, code := range w.codes[at:][:len(out)] {
			out[i] = span{offsets[code], offsets[code+1]}
		}
		return
	}
	for i := range out {
		out[i], at = span{offsets[at], offsets[at+1]}, at+stride
	}
}

// maxPadded is the size up to which text is copied to get room for copyShort after its last strings.
const maxPadded = 1 << 10

// load makes the window begin at a value.
func (w *window) load(store Store, piece, from, to int) error {
	w.size = 0
	v, err := store.Values(piece, from, to)
	if err != nil {
		return err
	}
	if v.Len == 0 {
		return fmt.Errorf("a path lacks its value %d", from)
	}
	entries := cmp.Or(v.Dict, v)
	*w = window{first: from, size: v.Len, stride: 1, data: entries.Data, offsets: entries.Offsets, vector: v, padded: w.padded}
	if w.offsets != nil && len(w.data) <= maxPadded {
		w.padded = append(append(w.padded[:0], w.data...), make([]byte, shortText)...)
		w.data = w.padded
	}
	if v.Const {
		w.stride = 0
	}
	if v.Dict != nil {
		w.codes = v.Codes
	} else if columnar.Width(v.Type) == 8 {
		w.words = columnar.Values[int64](v)
	}
	return nil
}

// load makes the next value available. The windows of a Decimal cover the same values.
func (c *cursor) load(store Store, f *field) error {
	if err := c.values.load(store, f.values, c.next, c.limit); err != nil || f.kind != docpath.Decimal {
		return err
	}
	err := c.scales.load(store, f.scales, c.next, c.limit)
	c.values.size = min(c.values.size, c.scales.size)
	return err
}

// number returns a value of an Integer or a Decimal.
func (c *cursor) number(f *field, i int) number {
	if f.kind == docpath.Decimal {
		return decimalOf(c.values.word(i), c.scales.word(i))
	}
	return number{digits: c.values.word(i)}
}

// seek moves to the rows [from, to) of one block of a chunk with a total of rows. Then next < limit if any has the field.
func (c *cursor) seek(store Store, f *field, from, to, total int) error {
	block := from / blockRows
	switch {
	case f.presence == none:
		c.next, c.limit = from, to
		return nil
	case !f.occursIn(block):
		c.next, c.limit = 0, 0
		return nil
	case c.block != block+1:
		c.block = 0
		if c.presence == nil {
			c.presence = new(blockPresence)
		}
		var err error
		if c.stored == nil {
			c.stored, err = store.Bytes(f.presence)
		}
		if err == nil {
			err = c.presence.read(f, c.stored, block, total)
		}
		if err != nil {
			return err
		}
		c.block = block + 1
	}
	c.next, c.limit = c.presence.rank(from-block*blockRows), c.presence.rank(to-block*blockRows)
	return nil
}

// strip is consecutive rows within one word of a presence.
type strip struct{ from, rows int }

const stripRows = 64

func stripAt(from, to int) strip { return strip{from, min(to-from, stripRows-from%stripRows)} }

func (s strip) all() uint64 { return 1<<s.rows - 1 }

// present returns a bit for each row of a strip that has the field.
func (c *cursor) present(f *field, s strip) uint64 {
	switch {
	case c.next == c.limit:
		return 0
	case f.presence == none:
		return s.all()
	}
	return c.presence.words[s.from%blockRows/64] >> (s.from % 64) & s.all()
}

// loaded returns those of some rows whose values are in the window, which has at least the next one.
func (c *cursor) loaded(rows uint64) uint64 {
	for excess := c.next + bits.OnesCount64(rows) - c.values.first - c.values.size; excess > 0; excess-- {
		rows &^= 1 << (bits.Len64(rows) - 1)
	}
	return rows
}

// noteStarts records that a member begins at the end of some lines.
func (c *cursor) noteStarts(l *lines, rows uint64) {
	if c.starts == nil && rows != 0 {
		c.starts = new([stripRows][]int)
	}
	for ; rows != 0; rows &= rows - 1 {
		row := bits.TrailingZeros64(rows)
		c.starts[row] = append(c.starts[row], len(l[row]))
	}
}
