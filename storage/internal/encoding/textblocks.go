package encoding

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/pierrec/lz4/v4"

	"skein/columnar"
	"skein/internal/base/alloc"
)

// Strings that do not repeat are stored in blocks, so that one of them can be
// had without decompressing all:
//
//	rows    4 bytes: of a block, the last one excepted
//	sizes   4 bytes per block
//	blocks  appendStringBlock each
//
// A block holds about textBlockBytes of strings: what a read of one row
// decompresses does not grow with their length.
const (
	firstTextBlock = 2048 // rows of a block in encTextBlocks, which does not say
	textBlockBytes = 32 << 10
	minTextBlock   = 32
)

// textBlockRows is how many strings of a vector go into a block: a power of two.
func textBlockRows(v *columnar.Vector) int {
	total := int(v.Offsets[v.Len] - v.Offsets[0])
	rows := minTextBlock
	for rows < firstTextBlock && total/v.Len*rows*2 <= textBlockBytes*3/2 {
		rows *= 2
	}
	return rows
}

// appendTextBlocks appends the blocks of a flat string vector.
func appendTextBlocks(dst []byte, v *columnar.Vector) []byte {
	per := textBlockRows(v)
	blocks := (v.Len + per - 1) / per
	dst = binary.LittleEndian.AppendUint32(dst, uint32(per))
	head := len(dst)
	dst = append(dst, make([]byte, 4*blocks)...)
	for b := range blocks {
		at := len(dst)
		dst = appendStringBlock(dst, v.Slice(b*per, min((b+1)*per, v.Len)))
		binary.LittleEndian.PutUint32(dst[head+4*b:], uint32(len(dst)-at))
	}
	return dst
}

// decodeTextBlocks decodes all rows of blocks of per rows each.
func decodeTextBlocks(v *columnar.Vector, per int, src []byte) error {
	if per < 1 || !isText(v.Type) {
		return fmt.Errorf("text blocks of %d rows of type %s", per, v.Type)
	}
	blocks := (v.Len + per - 1) / per
	if v.Len > 0 && len(src) < 4*blocks+v.Len/FrameRows*9 {
		return fmt.Errorf("%d text blocks do not fit %d bytes", blocks, len(src))
	}
	sizes, src := src[:4*blocks], src[4*blocks:]
	offsets, bodies := append(alloc.Uncleared[int32](v.Len + 1)[:0], 0), make([][]byte, blocks)
	for b := range blocks {
		size := binary.LittleEndian.Uint32(sizes[4*b:])
		if uint64(size) > uint64(len(src)) {
			return fmt.Errorf("text block of %d bytes does not fit %d", size, len(src))
		}
		var err error
		offsets, bodies[b], err = appendTextOffsets(offsets, min(per, v.Len-b*per), src[:size])
		if err != nil {
			return err
		}
		src = src[size:]
	}
	if len(src) > 0 {
		return fmt.Errorf("%d bytes after text blocks", len(src))
	}
	data := alloc.Uncleared[byte](int(offsets[v.Len]))[:0]
	for _, body := range bodies {
		var err error
		if data, err = appendTextBody(data, body); err != nil {
			return err
		}
	}
	v.Offsets, v.Data = offsets, data
	return nil
}

// appendTextOffsets appends the end offsets of a block's strings. It returns the block's flags and bytes, whose length
// it has checked.
func appendTextOffsets(offsets []int32, rows int, src []byte) (_ []int32, body []byte, err error) {
	at := len(offsets)
	offsets = slices.Grow(offsets, rows)[:at+rows]
	if body, err = unpackLengths(offsets[at:], src); err != nil {
		return nil, nil, err
	}
	end := int64(offsets[at-1])
	for i, n := range offsets[at:] {
		if end += int64(n); n < 0 || end > 1<<31-1 {
			return nil, nil, fmt.Errorf("lengths overflow at row %d", i)
		}
		offsets[at+i] = int32(end)
	}
	size := len(body) - 1
	if body[0]&flagCompressed != 0 {
		if size, _, err = decompressedSize(body[1:]); err != nil {
			return nil, nil, err
		}
	}
	if total := end - int64(offsets[at-1]); total != int64(size) {
		return nil, nil, fmt.Errorf("strings of %d bytes in %d", total, size)
	}
	return offsets, body, nil
}

// appendTextBody appends the strings of a body from appendTextOffsets.
func appendTextBody(data, body []byte) ([]byte, error) {
	if body[0]&flagCompressed != 0 {
		return appendDecompressed(data, body[1:])
	}
	return append(data, body[1:]...), nil
}

// unpackLengths decodes packed lengths, after which a byte of flags must come.
func unpackLengths(dst []int32, src []byte) ([]byte, error) {
	if (len(dst)+FrameRows-1)/FrameRows*9+packSlack > len(src) {
		return nil, fmt.Errorf("%d lengths do not fit %d bytes", len(dst), len(src))
	}
	rest, err := unpack(dst, src)
	if err == nil && len(rest) == 0 {
		err = fmt.Errorf("strings without bytes")
	}
	return rest, err
}

// appendDecompressed reverses appendCompressed for a block that was compressed.
func appendDecompressed(dst, src []byte) ([]byte, error) {
	size, src, err := decompressedSize(src)
	if err != nil {
		return nil, err
	}
	at := len(dst)
	dst = slices.Grow(dst, size)[:at+size]
	n, err := lz4.UncompressBlock(src, dst[at:])
	if err != nil {
		return nil, fmt.Errorf("decompressing %d bytes: %w", len(src), err)
	}
	if n != size {
		return nil, fmt.Errorf("decompressed %d bytes of %d", n, size)
	}
	return dst, nil
}

// textScratch is a buffer for decoding a block when only a few of its rows are needed.
type textScratch struct {
	data    []byte
	offsets []int32
}

// textScratches needs no size limit: only a single large string makes a block large, and such a buffer is not pooled.
var textScratches = sync.Pool{New: func() any { return &textScratch{} }}

// textBlocksRange decodes the rows [from, to) of blocks of per rows each, which
// start at a position.
func textBlocksRange(v *columnar.Vector, rows int, src *Buffer, at, per, from, to int) error {
	if per < 1 || !isText(v.Type) {
		return fmt.Errorf("text blocks of %d rows of type %s", per, v.Type)
	}
	v.Offsets = make([]int32, 1, v.Len+1)
	if from >= to {
		return nil
	}
	blocks := (rows + per - 1) / per
	sizes, err := src.Slice(at, at+4*blocks)
	if err != nil {
		return err
	}
	at += 4 * blocks
	scratch := textScratches.Get().(*textScratch)
	defer func() {
		if cap(scratch.data) <= 8*textBlockBytes {
			textScratches.Put(scratch)
		}
	}()
	for b := range (to-1)/per + 1 {
		size := int(binary.LittleEndian.Uint32(sizes[4*b:]))
		if b < from/per {
			at += size
			continue
		}
		block, err := src.Slice(at, at+size)
		if err != nil {
			return fmt.Errorf("text block %d: %w", b, err)
		}
		n := min(per, rows-b*per)
		scratch.offsets, block, err = appendTextOffsets(append(scratch.offsets[:0], 0), n, block)
		if err == nil {
			scratch.data, err = appendTextBody(scratch.data[:0], block)
		}
		if err != nil {
			*scratch = textScratch{}
			return fmt.Errorf("text block %d: %w", b, err)
		}
		lo, hi := max(from-b*per, 0), min(to-b*per, n)
		shift := int32(len(v.Data)) - scratch.offsets[lo]
		v.Data = append(v.Data, scratch.data[scratch.offsets[lo]:scratch.offsets[hi]]...)
		for _, o := range scratch.offsets[lo+1 : hi+1] {
			v.Offsets = append(v.Offsets, o+shift)
		}
		at += size
	}
	return nil
}
