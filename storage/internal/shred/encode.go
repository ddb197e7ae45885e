package shred

import (
	"math"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
	"skein/internal/types/docpath"
	"skein/storage/internal/encoding"
)

const (
	// dictionaryRepeats is how often documents occur on average if a dictionary of their text serves better. A path is
	// then found once per entry.
	dictionaryRepeats = 64
	// maxTextBytes keeps the offsets of a remainder, which can be slightly longer than its text, within 31 bits.
	maxTextBytes = 3 << 29
	// maxKeptBytes bounds the memory that a pooled writer keeps.
	maxKeptBytes = 64 << 20
)

// Suits reports whether a flat vector is better stored by Encode than by e.
func Suits(e *encoding.Encoder, v *columnar.Vector) bool {
	if v.Type != coltype.JSONB || !e.Format.HasBlocks() {
		return false
	}
	documents := v.Len - v.NullCount()
	return documents >= threshold.ShreddedRows.Int() && textBytes(v) <= maxTextBytes && e.Entries(v)*dictionaryRepeats > documents
}

func textBytes(v *columnar.Vector) int { return int(v.Offsets[v.Len] - v.Offsets[0]) }

// writer makes one chunk after another.
type writer struct {
	splitter
	encoder   encoding.Encoder
	header    Header
	dst       []byte
	presences map[string]int // the pieces that are written, by their bytes: the members of an object often share one
	slow      []slowPiece
	bounds    BoundsFunc
	yield     func()
	err       error
}

var writers = sync.Pool{New: func() any { return &writer{encoder: encoding.Encoder{Compact: true}} }}

// Encode appends the chunk of a flat vector, and returns the reference to its header. It calls yield between its steps.
func Encode(dst []byte, format encoding.Format, v *columnar.Vector, bounds BoundsFunc, yield func()) ([]byte, encoding.DirectoryRef, error) {
	w := writers.Get().(*writer)
	defer w.release()
	w.encoder.Format = format
	w.header, w.dst, w.presences, w.bounds, w.yield = Header{rows: v.Len}, dst, map[string]int{}, bounds, yield
	root := frequentPaths(&w.parser, v)
	for row := range v.Len {
		if !v.IsNull(row) {
			w.split(root, row, v.Data[:v.Offsets[row+1]:v.Offsets[v.Len]], int(v.Offsets[row]))
		}
		if row%blockRows == blockRows-1 {
			yield()
		}
	}
	w.writeNode(root)
	w.writeField(w.verbatim, unshredded, nil)
	if format == encoding.Prefixed { // In older formats, all releases must write the same bytes for a write that is resent.
		w.speedUp(len(dst))
	}
	header := w.header.append(nil)
	ref := encoding.DirectoryRef{Size: uint32(len(header)), Checksum: uint32(xxhash.Sum64(header))}
	ref.Expanded = uint32(min(textBytes(v)+4*v.Len, math.MaxInt32))
	return slices.Insert(w.dst, len(dst), header...), ref, w.err
}

func (w *writer) release() {
	kept := cap(w.requoted)
	for _, c := range w.columns {
		kept += cap(c.data) + 4*(cap(c.rows)+cap(c.offsets)) + 8*(cap(c.words)+cap(c.scales))
	}
	w.kinds, w.verbatim, w.header, w.dst, w.presences, w.yield, w.err = w.kinds[:0], nil, Header{}, nil, nil, nil, nil
	w.slow = nil
	if kept <= maxKeptBytes {
		writers.Put(w)
	}
}

func (w *writer) writeNode(n *node) {
	for bit, c := range n.fields {
		at, kind := len(w.header.fields), docpath.Kinds(1)<<bit
		if w.writeField(c, kind, n.key) && kind == docpath.Object {
			for _, child := range n.children {
				w.writeNode(child)
			}
			w.writeField(n.remainder, unshredded, nil)
			w.header.fields[at].end = len(w.header.fields)
		}
	}
}

// writeField reports whether the column has any rows.
func (w *writer) writeField(c *column, kind docpath.Kinds, key []byte) bool {
	if c == nil || len(c.rows) == 0 || w.err != nil {
		return false
	}
	f := field{key: string(key), kind: kind, escapes: c.escapes, end: len(w.header.fields) + 1, count: len(c.rows), bytes: c.bytes}
	f.presence, f.values, f.scales, f.bounds = w.writePresence(c.rows), none, none, none
	for block := range byBlock(c.rows) {
		f.blocks |= 1 << block
	}
	if kind == docpath.Decimal {
		f.scales, _ = w.writeValues(&columnar.Vector{Type: catalog.BigInt, Len: f.count, Data: columnar.Bytes(c.scales)})
	}
	if dt := valueType(kind); dt != nil {
		v := &columnar.Vector{Type: dt, Len: f.count, Data: c.data}
		if len(c.words) > 0 {
			v.Data = columnar.Bytes(c.words)
		} else if kind != docpath.Boolean {
			v.Offsets = c.offsets
		}
		f.values, v = w.writeValues(v)
		if w.err == nil && kind == docpath.String && w.encoder.ChoseZstd() && isKeyLike(v, w.header.rows) {
			w.slow = append(w.slow, slowPiece{f.values, v})
		}
		if kind&boundedKinds != 0 && w.err == nil {
			f.bounds = w.addPiece(appendBounds(w.dst, v, c.rows, w.bounds), encoding.DirectoryRef{})
		}
	}
	w.header.fields = append(w.header.fields, f)
	w.yield()
	return true
}

func (w *writer) writePresence(rows []int32) int {
	if len(rows) == w.header.rows {
		return none
	}
	out := appendPresence(w.dst, rows, w.header.rows)
	presence := string(out[len(w.dst):])
	if _, written := w.presences[presence]; !written {
		w.presences[presence] = w.addPiece(out, encoding.DirectoryRef{})
	}
	return w.presences[presence]
}

func (w *writer) writeValues(v *columnar.Vector) (piece int, stored *columnar.Vector) {
	out, stored, ref, err := w.encoder.EncodeChunk(w.dst, v)
	if err != nil {
		w.err = err
		return none, nil
	}
	return w.addPiece(out, ref), stored
}

// addPiece makes a piece of the bytes by which out extends w.dst.
func (w *writer) addPiece(out []byte, directory encoding.DirectoryRef) int {
	w.header.Pieces = append(w.header.Pieces, newPiece(out[len(w.dst):], directory))
	w.dst = out
	return len(w.header.Pieces) - 1
}

func newPiece(data []byte, directory encoding.DirectoryRef) Piece {
	return Piece{Size: uint32(len(data)), Checksum: uint32(xxhash.Sum64(data)), Directory: directory}
}
