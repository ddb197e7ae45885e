package shred

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/internal/types/coltype"
	"skein/internal/types/docpath"
	"skein/storage/internal/encoding"
)

// Header lists the fields and pieces of a chunk. It is immutable.
type Header struct {
	Pieces    []Piece
	rows      int
	fields    []field // in the order of the text: an object, its members, and then its remainder
	documents *Plan
}

// Piece is some consecutive bytes of a chunk.
type Piece struct {
	Offset, Size, Checksum uint32
	// The rest describes a piece that is a chunk of package encoding. Type is nil for others.
	Directory encoding.DirectoryRef
	Type      arrow.DataType
	Rows      int
}

// field is the values of one kind at one path.
type field struct {
	key     string
	kind    docpath.Kinds
	escapes bool   // one of its strings needs an escape
	blocks  uint32 // a bit for each block of rows in which it occurs
	end     int    // the index after the fields within it
	count   int    // of the rows that have it
	bytes   int    // of the text of its values
	// Indexes of pieces, or none. A field without presence is in all rows.
	presence, values, scales, bounds int
}

const none = -1

func (f *field) occursIn(block int) bool { return f.blocks&(1<<block) != 0 }

// unshredded is the kind of a field with what no other field holds. Within an object, it has the remainder. At the top it has
// the text of whole documents.
const unshredded docpath.Kinds = 0

// valueType returns the type in which the values of a kind are stored, or nil if the kind says all.
func valueType(kind docpath.Kinds) arrow.DataType {
	switch kind {
	case docpath.Null, docpath.Object:
		return nil
	case docpath.Boolean:
		return catalog.Boolean
	case docpath.Integer:
		return catalog.BigInt
	case docpath.Decimal:
		return catalog.Double
	case docpath.String:
		return catalog.Text
	case unshredded:
		return arrow.BinaryTypes.Binary
	}
	return coltype.JSONB
}

// TextHeader describes documents that are stored as text, in about so many bytes. Piece 0 stands for them, and may have NULLs.
func TextHeader(rows, bytes int) *Header {
	all := field{kind: unshredded, blocks: math.MaxUint32, end: 1, count: rows, bytes: bytes, presence: none, scales: none, bounds: none}
	return &Header{Pieces: []Piece{{Type: coltype.JSONB, Rows: rows}}, rows: rows, fields: []field{all}}
}

func (h *Header) append(dst []byte) []byte {
	dst = appendCounts(append(dst, encoding.Shredded), len(h.Pieces))
	for _, p := range h.Pieces {
		dst = binary.LittleEndian.AppendUint32(appendCounts(dst, int(p.Size)), p.Checksum)
		if dst = appendCounts(dst, int(p.Directory.Size)); p.Directory.Size > 0 {
			dst = binary.LittleEndian.AppendUint32(appendCounts(dst, int(p.Directory.Expanded)), p.Directory.Checksum)
		}
	}
	dst = appendCounts(dst, len(h.fields))
	for i, f := range h.fields {
		var flags byte
		if f.escapes {
			flags = flagEscapes
		}
		dst = wire.AppendString(append(dst, byte(f.kind), flags), f.key)
		dst = appendCounts(dst, f.end-i-1, int(f.blocks), f.count, f.bytes, f.presence+1, f.values+1, f.scales+1, f.bounds+1)
	}
	return dst
}

const flagEscapes = 1

func appendCounts(dst []byte, counts ...int) []byte {
	for _, n := range counts {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

// ReadHeader parses the start of a chunk of the given size. The result does not alias src.
func ReadHeader(rows, size int, src []byte) (*Header, error) {
	const leastPiece, leastField = 6, 11 // bytes of their records
	h, r := &Header{rows: rows}, wire.NewReader(src)
	if r.Byte() != encoding.Shredded {
		r.Fail()
	}
	h.Pieces = make([]Piece, r.Count(uint64(r.Len()/leastPiece)))
	for i := range h.Pieces {
		p := &h.Pieces[i]
		p.Size, p.Checksum = uint32(r.Count(uint64(size))), r.Uint32()
		p.Directory.Size = uint32(r.Count(uint64(p.Size)))
		if p.Directory.Size > 0 {
			p.Directory.Expanded, p.Directory.Checksum = uint32(r.Count(math.MaxInt32)), r.Uint32()
		}
	}
	h.fields = make([]field, r.Count(uint64(r.Len()/leastField)))
	if h.readFields(r, 0, len(h.fields), 0); r.Err() != nil {
		return nil, fmt.Errorf("the list of paths: %w", r.Err())
	}
	end := len(src) - r.Len()
	for i := range h.Pieces {
		h.Pieces[i].Offset, end = uint32(end), end+int(h.Pieces[i].Size)
	}
	if end != size {
		return nil, fmt.Errorf("the paths end at byte %d of a chunk of %d", end, size)
	}
	h.documents = h.Plan(docpath.Path{Kinds: docpath.Any})
	return h, nil
}

// readFields reads the fields [from, to), which are siblings and the fields within them.
func (h *Header) readFields(r *wire.Reader, from, to, depth int) {
	piece := func() int { return r.Count(uint64(len(h.Pieces))) - 1 }
	for i := from; i < to && r.Err() == nil; i = h.fields[i].end {
		f := &h.fields[i]
		f.kind, f.escapes, f.key = docpath.Kinds(r.Byte()), r.Byte()&flagEscapes != 0, r.Text()
		f.end, f.blocks = i+1+r.Count(uint64(to-i-1)), uint32(r.Count(math.MaxUint32))
		f.count, f.bytes = r.Count(uint64(h.rows)), r.Count(math.MaxInt32)
		f.presence, f.values, f.scales, f.bounds = piece(), piece(), piece(), piece()
		oneKind := bits.OnesCount8(uint8(f.kind)) <= 1
		nests := depth <= maxDepth+1 && (f.kind == docpath.Object || f.end == i+1)
		counted := f.count > 0 && (f.presence == none) == (f.count == h.rows)
		hasScales := f.kind != docpath.Decimal || h.claim(f.scales, catalog.BigInt, f.count)
		if !oneKind || !nests || !counted || !hasScales || !h.claim(f.values, valueType(f.kind), f.count) {
			r.Fail()
		}
		h.readFields(r, i+1, f.end, depth+1)
	}
}

// claim gives a piece its type, and reports whether it had none yet. A nil type needs no piece.
func (h *Header) claim(piece int, dt arrow.DataType, rows int) bool {
	if piece == none || dt == nil {
		return piece == none && dt == nil
	}
	p := &h.Pieces[piece]
	free := p.Type == nil
	p.Type, p.Rows = dt, rows
	return free
}

// Documents returns the plan of the whole documents.
func (h *Header) Documents() *Plan { return h.documents }

// Size returns the bytes of memory that a result of ReadHeader takes.
func (h *Header) Size() int {
	n := len(h.Pieces)*int(unsafe.Sizeof(Piece{})) + cap(h.documents.steps)*int(unsafe.Sizeof(step{}))
	for _, f := range h.fields {
		n += int(unsafe.Sizeof(f)) + 2*len(f.key) + shortText
	}
	return n
}
