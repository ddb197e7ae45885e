package parquetread

import (
	"bytes"
	"context"
	"errors"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/cpusched"
	"skein/sqlstate"
)

const (
	// maxRowBytes bounds the size of one decoded value of a column, with all its elements.
	maxRowBytes = 256 << 20
	// maxStep is the most entries that are decoded between two checks of the size.
	maxStep = 2048
	// entryBytes is what an entry costs beside its value: levels, an offset, a NULL's slot.
	entryBytes = 8
)

// entries holds whole rows of a leaf. An entry is a value, a NULL at some depth, or an
// empty list.
type entries struct {
	rows int
	// def and rep hold a level for each entry. They are empty if the highest level is 0.
	def, rep []uint8
	// values holds only the values that are not NULL.
	values columnar.Vector
}

// column decodes the chunks of one leaf, a bounded number of rows at a time.
type column struct {
	leaf  *leaf
	pages pages
	// unread is the number of the chunk's entries in the pages after the current one.
	unread     int64
	dictionary dictionary
	// hasDictionary is set once the current chunk's dictionary is loaded.
	hasDictionary bool
	// maxBytes is the leaf's share of a batch.
	maxBytes int

	// The current page.
	left      int // entries
	def, rep  hybrid[uint8]
	ahead     []uint8       // repetition levels that are decoded and not yet consumed
	values    decoder       // nil if the page holds codes
	codes     hybrid[int32] // of the dictionary
	valueSize int

	decoded entries // owns the buffers
	ready   entries // the part of decoded that is not yet taken

	scratch     columnar.Vector
	codeBuffer  []int32
	aheadBuffer []uint8
}

// start moves to a chunk of a row group.
func (c *column) start(f *File, ch *chunk, rows int64) error {
	switch {
	case ch.unsupported != "":
		return sqlstate.New(sqlstate.FeatureNotSupported, "the column cannot be read, because %s", ch.unsupported)
	case ch.codec != codecNone && codecs[ch.codec] == nil:
		return sqlstate.New(sqlstate.FeatureNotSupported, "compression codec %d is not supported", ch.codec).
			WithHint("Write the file with Snappy, gzip, Brotli, LZ4 or Zstandard.")
	case ch.offset < int64(len(magic)) || ch.size <= 0 || ch.size > f.source.Size()-ch.offset:
		return errors.New("the column chunk lies outside the file")
	case ch.values < rows || ch.values > rows && c.leaf.rep == 0:
		return errRowCount
	}
	p := &c.pages
	p.file, p.codec, p.data, p.offset, p.end = f.source, ch.codec, nil, ch.offset, ch.offset+ch.size
	c.unread, c.hasDictionary, c.left, c.ahead, c.ready = ch.values, false, 0, nil, entries{}
	return nil
}

var (
	errRowCount  = errors.New("the column and its row group differ in their numbers of rows")
	errLevels    = errors.New("the definition or repetition levels are invalid")
	errValueSize = sqlstate.New(sqlstate.ProgramLimitExceeded, "a value has more than %d bytes", maxRowBytes)
)

// exhausted reports whether all entries of the chunk are decoded.
func (c *column) exhausted() bool { return c.left == 0 && c.unread == 0 }

// nextPage moves to the next data page that has entries.
func (c *column) nextPage(ctx context.Context) error {
	for c.left == 0 {
		cpusched.Yield(ctx)
		if err := ctx.Err(); err != nil {
			return readError{err}
		}
		h, data, err := c.pages.next(ctx)
		switch {
		case err != nil:
		case h.kind == pageDictionary && c.hasDictionary:
			err = errors.New("the column chunk has two dictionaries")
		case h.kind == pageDictionary:
			c.hasDictionary, err = true, c.dictionary.load(c.leaf, h, data, &c.scratch)
		case (h.kind == pageData || h.kind == pageDataV2) && h.values > 0:
			err = c.startPage(h, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *column) startPage(h pageHeader, data []byte) (err error) {
	if int64(h.values) > c.unread {
		return errRowCount
	}
	c.left, c.unread = h.values, c.unread-int64(h.values)
	c.rep, data, err = cutLevels(h, data, c.leaf.rep, h.repEncoding, h.repBytes)
	if err != nil {
		return err
	}
	c.def, data, err = cutLevels(h, data, c.leaf.def, h.defEncoding, h.defBytes)
	if err != nil {
		return err
	}
	switch {
	case len(data) == 0: // All entries are NULL, and writers omit even the encoding's header.
		c.values, c.valueSize = &plainFixed{width: 1}, 0
	case h.encoding != encodingDictionary && h.encoding != encodingPlainDictionary:
		c.values, c.valueSize, err = newDecoder(c.leaf, h.encoding, data, h.values)
	case !c.hasDictionary || data[0] > 32:
		err = errors.New("a page has codes without a dictionary, or of more than 32 bits")
	default:
		c.values, c.valueSize, c.codes = nil, c.dictionary.longest, hybrid[int32]{width: int(data[0]), data: data[1:]}
	}
	return err
}

// cutLevels splits one kind of levels off the start of a page. size applies to version 2.
func cutLevels(h pageHeader, data []byte, highest uint8, encoding, size int) (levels hybrid[uint8], rest []byte, err error) {
	levels.width = bits.Len8(highest)
	switch {
	case h.kind == pageDataV2:
		levels.data, rest = data[:size], data[size:]
	case highest == 0:
		rest = data
	case encoding == encodingRLE:
		levels.data, rest, err = cutPrefixed(data)
	default:
		err = sqlstate.New(sqlstate.FeatureNotSupported, "encoding %d is not supported for levels", encoding).
			WithHint("Write the file again with a current library.")
	}
	return levels, rest, err
}

// fill decodes between one and maxRows rows into ready. It stops early once their size
// reaches maxBytes, or where the chunk stops to use its dictionary.
func (c *column) fill(ctx context.Context, maxRows, maxBytes int) error {
	out := &c.decoded
	if out.values.Dict != nil {
		c.codeBuffer = out.values.Codes
	}
	*out = entries{def: out.def[:0], rep: out.rep[:0], values: emptyVector(c.leaf, &out.values)}
	unchecked := false
	for size := 0; !c.exhausted(); {
		full := out.rows == maxRows || size >= maxBytes
		if full && c.leaf.rep == 0 {
			break
		}
		if err := c.nextPage(ctx); err != nil {
			return err
		}
		if keeps := c.values == nil && c.dictionary.keep; keeps != (out.values.Dict != nil) {
			if out.rows > 0 {
				break
			}
			out.values.Dict, out.values.Codes = c.dictionary.entries, c.codeBuffer[:0]
		}
		// A full batch takes only the rest of its last row.
		room, rows := maxBytes-size, maxRows-out.rows
		if full {
			room, rows = maxBytes, 0
		}
		n, err := c.takeEntries(min(c.left, maxStep, 1+room/(c.valueSize+entryBytes)), rows)
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		added, err := c.decodeEntries(n, room)
		if err != nil {
			return err
		}
		if size += added + n*entryBytes; size > maxBytes+maxRowBytes {
			return errValueSize
		}
		unchecked = unchecked || c.values != nil
	}
	if out.rows == 0 {
		return errRowCount
	}
	c.ready = *out
	if unchecked {
		return checkValues(&out.values)
	}
	return nil
}

// takeEntries consumes at most n entries of the page, which start at most the given
// number of rows. It returns the number of entries.
func (c *column) takeEntries(n, rows int) (int, error) {
	out := &c.decoded
	if c.leaf.rep == 0 {
		n = min(n, rows)
		out.rows += n
		c.left -= n
		return n, nil
	}
	if len(c.ahead) == 0 {
		c.aheadBuffer = grow(c.aheadBuffer[:0], min(c.left, maxStep))
		c.ahead = c.aheadBuffer
		if err := c.rep.read(c.ahead); err != nil {
			return 0, err
		}
	}
	if out.rows == 0 && c.ahead[0] != 0 || slices.Max(c.ahead[:min(n, len(c.ahead))]) > c.leaf.rep {
		return 0, errLevels
	}
	n, started := entriesOfRows(c.ahead[:min(n, len(c.ahead))], rows)
	out.rep, c.ahead = append(out.rep, c.ahead[:n]...), c.ahead[n:]
	out.rows += started
	c.left -= n
	return n, nil
}

// entriesOfRows returns the length of the longest prefix of rep that starts at most
// limit rows, and the number of rows that it starts.
func entriesOfRows(rep []uint8, limit int) (n, rows int) {
	for i, level := range rep {
		if level == 0 {
			if rows == limit {
				return i, rows
			}
			rows++
		}
	}
	return len(rep), rows
}

// decodeEntries decodes the definition levels and values of n entries and returns their size.
// That may be too high if it is well below room.
func (c *column) decodeEntries(n, room int) (size int, err error) {
	out := &c.decoded
	if c.leaf.def > 0 {
		out.def = grow(out.def, n)
		def := out.def[len(out.def)-n:]
		if err := c.def.read(def); err != nil {
			return 0, err
		}
		if n = bytes.Count(def, []byte{c.leaf.def}); n < len(def) && slices.Max(def) > c.leaf.def {
			return 0, errLevels
		}
	}
	if n == 0 {
		return 0, nil
	}
	v := &out.values
	if c.values != nil {
		before := len(v.Data)
		err := decode(c.leaf, c.values, v, &c.scratch, n)
		return len(v.Data) - before, err
	}
	var codes []int32
	if v.Dict != nil {
		v.Codes = grow(v.Codes, n)
		codes = v.Codes[len(v.Codes)-n:]
	} else {
		c.codeBuffer = grow(c.codeBuffer[:0], n)
		codes = c.codeBuffer
	}
	if err := c.codes.read(codes); err != nil {
		return 0, err
	}
	return c.dictionary.lookUp(v, codes, room)
}

// split returns the first rows of ready, and the others. They are valid until the next call of fill.
func (c *column) split(rows int) (taken, rest entries) {
	all := c.ready
	if all.values.Dict != nil {
		all.values.Data, all.values.Offsets = nil, nil
	}
	if rows == all.rows {
		return all, entries{}
	}
	taken, rest = entries{rows: rows}, entries{rows: all.rows - rows}
	n := rows
	if c.leaf.rep > 0 {
		n, _ = entriesOfRows(all.rep, rows)
		taken.rep, rest.rep = all.rep[:n], all.rep[n:]
	}
	if c.leaf.def > 0 {
		taken.def, rest.def = all.def[:n], all.def[n:]
		n = bytes.Count(taken.def, []byte{c.leaf.def})
	}
	all.values.SliceTo(&taken.values, 0, n)
	all.values.SliceTo(&rest.values, n, all.values.Len)
	return taken, rest
}
