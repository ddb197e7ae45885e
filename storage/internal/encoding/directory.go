package encoding

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/wire"
	"skein/internal/types/coltype"
)

// A chunk of several blocks begins with a directory:
//
//	encBlocks  1 byte
//	shift      1 byte: each block but the last has 1<<shift rows
//	expanded   4 bytes: see DirectoryRef
//	extents    a size and a checksum of 4 bytes each: of the shared bytes, then of each block
//
// The shared bytes and the blocks follow without gaps. A block has the form of a chunk without a directory.
const (
	directoryHead = 1 + 1 + 4
	extentBytes   = 4 + 4
	maxBlockShift = 12 // A block never spans two batches of a scan.
)

// DirectoryRef is what a segment's metadata says of the directory at the start of a chunk.
type DirectoryRef struct {
	Size, Checksum uint32
	// Expanded is about the size without compression: numbers and codes bit-packed, and other values decoded.
	Expanded uint32
}

func checksum(b []byte) uint32 { return uint32(xxhash.Sum64(b)) }

func directorySize(rows int, shift byte) int {
	return directoryHead + extentBytes*(1+(rows+1<<shift-1)>>shift)
}

// EncodeChunk is EncodeBlocks or Encode, by the encoder's format. The reference is zero if the chunk has no directory.
func (e *Encoder) EncodeChunk(dst []byte, v *columnar.Vector) (_ []byte, stored *columnar.Vector, ref DirectoryRef, err error) {
	encode, at := e.EncodeBlocks, len(dst)
	e.choseZstd = false
	if e.Format == Unblocked {
		encode = e.Encode
	}
	if dst, stored, err = encode(dst, v); err == nil && encoding(dst[at]) == encBlocks {
		directory := dst[at:][:directorySize(v.Len, dst[at+1])]
		ref = DirectoryRef{uint32(len(directory)), checksum(directory), binary.LittleEndian.Uint32(directory[2:])}
	}
	return dst, stored, ref, err
}

// EncodeBlocks is Encode in the format Blocked.
func (e *Encoder) EncodeBlocks(dst []byte, v *columnar.Vector) (_ []byte, stored *columnar.Vector, err error) {
	switch nulls := v.NullCount(); {
	case v.Type.ID() == arrow.NULL || nulls == v.Len:
		return append(dst, byte(encNull), 0), v, nil
	case nulls == 0:
		if v.Valid != nil {
			v = new(*v)
			v.Valid = nil
		}
		if out, ok := encodeConst(dst, v); ok {
			return out, v, nil
		}
	}
	saved := e.saved
	p, err := e.plan(v)
	if err != nil {
		return nil, nil, err
	}
	if v.Len <= p.blockRows && len(p.shared) == 0 {
		dst, err = p.appendBlock(dst, 0, v.Len)
		return dst, p.stored, err
	}
	dst, err = p.appendBlocks(dst, saved)
	return dst, p.stored, err
}

// appendBlocks appends a chunk with a directory. saved is Encoder.saved before the plan was made.
func (p *chunkPlan) appendBlocks(dst []byte, saved int) (_ []byte, err error) {
	e, v, head := p.e, p.stored, len(dst)
	shift := byte(bits.TrailingZeros(uint(p.blockRows)))
	dst = append(withRoom(dst, len(p.stored.Data)/2+len(p.stored.Codes)), byte(encBlocks), shift)
	extent := head + directoryHead
	dst = append(dst, make([]byte, head+directorySize(v.Len, shift)-len(dst))...)
	start := len(dst)
	dst = append(dst, p.shared...)
	for from := 0; ; from += p.blockRows {
		binary.LittleEndian.PutUint32(dst[extent:], uint32(len(dst)-start))
		binary.LittleEndian.PutUint32(dst[extent+4:], checksum(dst[start:]))
		if extent, start = extent+extentBytes, len(dst); from >= v.Len {
			expanded := expandedSize(p.stored, len(dst)-head+max(e.saved-saved, 0))
			binary.LittleEndian.PutUint32(dst[head+2:], uint32(min(expanded, math.MaxInt32)))
			return dst, nil
		}
		if dst, err = p.appendBlock(dst, from, min(from+p.blockRows, v.Len)); err != nil {
			return nil, err
		}
	}
}

// expandedSize returns DirectoryRef.Expanded, given the size of the chunk if its integers were only bit-packed.
func expandedSize(v *columnar.Vector, packed int) int {
	switch {
	case columnar.Width(v.Type) > 0 || coltype.IsNumeric(v.Type):
		return packed
	case v.Dict != nil:
		return decodedSize(v.Dict) + blockBytes(v.Len, uint(bits.Len(uint(v.Dict.Len-1))))
	}
	return decodedSize(v)
}

func decodedSize(v *columnar.Vector) (n int) {
	switch {
	case v.Const || v.Len == 0:
		return 0
	case v.Dict != nil:
		return decodedSize(v.Dict)
	case isText(v.Type):
		return 4*v.Len + int(v.Offsets[v.Len]-v.Offsets[0])
	case coltype.LayoutOf(v.Type) == coltype.List:
		return 4*v.Len + decodedSize(v.Children[0].Slice(int(v.Offsets[0]), int(v.Offsets[v.Len])))
	}
	for _, c := range v.Children {
		n += decodedSize(c)
	}
	return n + v.Len*columnar.Width(v.Type)
}

// Directory locates, verifies and decodes the blocks of one chunk. It is immutable.
type Directory struct {
	dt       arrow.DataType
	rows     int
	shift    byte
	expanded int
	extents  []extent         // of the shared bytes, then of each block
	shared   *shared          // nil if there are no such bytes
	dict     *columnar.Vector // of the strings, if the blocks hold codes
}

type extent struct{ end, checksum uint32 }

// RangeFunc passes the bytes [from, to) of a chunk to use, which must not retain them.
type RangeFunc func(from, to int, use func([]byte) error) error

// ReadDirectory reads and verifies the directory and the shared bytes of a chunk of the given size.
func ReadDirectory(dt arrow.DataType, rows, size int, ref DirectoryRef, read RangeFunc) (*Directory, error) {
	return readDirectory(dt, rows, size, ref, read, (*Directory).setShared)
}

func readDirectory(dt arrow.DataType, rows, size int, ref DirectoryRef, read RangeFunc,
	setShared func(*Directory, []byte) error) (d *Directory, err error) {
	err = read(0, int(ref.Size), func(src []byte) error {
		if checksum(src) != ref.Checksum {
			return fmt.Errorf("the directory of blocks: %w", wire.ErrChecksum)
		}
		d, err = parseDirectory(dt, rows, size, src)
		return err
	})
	if err != nil {
		return nil, err
	}
	if from, to := d.sharedRange(); from < to {
		err = read(from, to, func(src []byte) error {
			if checksum(src) != d.extents[0].checksum {
				return fmt.Errorf("the dictionary: %w", wire.ErrChecksum)
			}
			return setShared(d, src)
		})
	}
	return d, err
}

// parseDirectory parses the start of a chunk of the given size.
func parseDirectory(dt arrow.DataType, rows, size int, src []byte) (*Directory, error) {
	if rows == 0 || len(src) < directoryHead || encoding(src[0]) != encBlocks || src[1] > maxBlockShift {
		return nil, fmt.Errorf("no directory of blocks in %d bytes", len(src))
	}
	end := directorySize(rows, src[1])
	if len(src) < end {
		return nil, fmt.Errorf("a directory of %d bytes does not fit %d", end, len(src))
	}
	d := &Directory{dt: dt, rows: rows, shift: src[1], expanded: int(binary.LittleEndian.Uint32(src[2:]))}
	d.extents = make([]extent, (end-directoryHead)/extentBytes)
	for i := range d.extents {
		e := src[directoryHead+i*extentBytes:]
		end += int(binary.LittleEndian.Uint32(e))
		d.extents[i] = extent{uint32(end), binary.LittleEndian.Uint32(e[4:])}
	}
	if end != size {
		return nil, fmt.Errorf("blocks end at byte %d of a chunk of %d", end, size)
	}
	return d, nil
}

func (d *Directory) sharedRange() (from, to int) {
	return directorySize(d.rows, d.shift), int(d.extents[0].end)
}

func (d *Directory) setShared(src []byte) (err error) {
	d.shared, err = readShared(d.dt, src)
	if err == nil {
		d.dict = d.shared.dict
	}
	return err
}

// openWhole returns the directory and the blocks of a chunk that the caller has verified as a whole.
func openWhole(dt arrow.DataType, rows int, src []byte) (*Directory, blockFunc, error) {
	d, err := parseDirectory(dt, rows, len(src), src)
	if err != nil {
		return nil, nil, err
	}
	if from, to := d.sharedRange(); from < to {
		err = d.setShared(src[from:to])
	}
	return d, func(b int) ([]byte, error) { return src[d.Start(b):d.Start(b+1):d.Start(b+1)], nil }, err
}

// Blocks returns the number of blocks.
func (d *Directory) Blocks() int { return len(d.extents) - 1 }

// BlockRows returns the rows of each block but the last.
func (d *Directory) BlockRows() int { return 1 << d.shift }

func (d *Directory) rowsIn(block int) int { return min(1<<d.shift, d.rows-block<<d.shift) }

// Start returns the offset of a block in the chunk. That of block Blocks() is the chunk's size.
func (d *Directory) Start(block int) int { return int(d.extents[block].end) }

// Coded reports whether the blocks hold the codes of a dictionary of strings.
func (d *Directory) Coded() bool { return d.dict != nil }

// Verify checks the bytes of a block against their checksum.
func (d *Directory) Verify(block int, src []byte) error {
	if checksum(src) != d.extents[block+1].checksum {
		return fmt.Errorf("block %d: %w", block, wire.ErrChecksum)
	}
	return nil
}

// DecodeRange decodes the rows [from, to) of a verified block, counted from its first. It returns nil if that costs as much
// as the whole block.
func (d *Directory) DecodeRange(block int, src []byte, from, to int) (*columnar.Vector, error) {
	return decodeBlockRange(d.dt, d.rowsIn(block), src, d.shared, from, to)
}

// Size returns the bytes of memory that the directory takes.
func (d *Directory) Size() int {
	n := int(unsafe.Sizeof(*d)) + extentBytes*len(d.extents)
	if d.shared != nil {
		n += d.shared.size()
	}
	return n
}

// RangeRows returns the rows that DecodeRange best decodes at once in a chunk without a directory: a power of two up to a
// batch. It returns 0 if the chunk is decoded only as a whole.
func RangeRows(rows int, src *Buffer) (int, error) {
	head, err := src.Slice(0, 2)
	if err != nil {
		return 0, err
	}
	switch enc := encoding(head[0]); enc {
	case encPacked, encDecimals, encNumerics, encDict, encPlain:
		if head[1]&flagCompressed == 0 {
			return columnar.BatchRows, nil
		}
	case encTextBlocks:
		return firstTextBlock, nil
	case encSizedTextBlocks:
		at := len(head)
		if head[1]&flagHasNulls != 0 {
			at += columnar.BitmapBytes(rows)
		}
		if per, err := src.Uint32(at); err != nil || per > 0 && columnar.BatchRows%per == 0 {
			return int(per), err
		}
	}
	return 0, nil
}

// ReadExtents returns a Directory that serves only to locate the blocks of a chunk. It reads nothing beyond the directory.
func ReadExtents(rows, size int, ref DirectoryRef, read RangeFunc) (d *Directory, err error) {
	err = read(0, int(ref.Size), func(src []byte) error {
		if checksum(src) != ref.Checksum {
			return fmt.Errorf("the directory of blocks: %w", wire.ErrChecksum)
		}
		d, err = parseDirectory(nil, rows, size, src)
		return err
	})
	return d, err
}
