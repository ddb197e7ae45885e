package unpack

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"io"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/ulikunitz/xz/lzma"

	"skein/sqlstate"
)

const xzMagic = "\xfd7zXZ\x00"

// The checks of a stream.
const (
	xzNoCheck = 0
	xzCRC32   = 1
	xzCRC64   = 4
	xzSHA256  = 10
)

// xzReader parses the xz container, and leaves its LZMA2 blocks to package lzma. Package xz's own reader allocates any
// dictionary that a header asks for, and accepts a file that is truncated between two blocks.
type xzReader struct {
	in      *bufio.Reader
	err     error
	streams int

	// These describe the current stream.
	flags  []byte    // nil between streams
	check  hash.Hash // of the block's content; nil if the stream has none
	blocks uint64
	sizes  uint32 // a checksum of the blocks' sizes, as the index must list them

	// These describe the current block.
	block                   io.Reader // nil between blocks
	header, packed, content uint64    // bytes
}

func (x *xzReader) Read(p []byte) (n int, _ error) {
	for x.err == nil && n == 0 && len(p) > 0 {
		switch {
		case x.flags == nil:
			x.err = x.beginStream()
		case x.block == nil:
			x.err = unexpectedEOF(x.beginBlock())
		default:
			n, x.err = x.block.Read(p)
			x.content += uint64(n)
			if x.check != nil {
				x.check.Write(p[:n])
			}
			if x.err == io.EOF {
				x.err = unexpectedEOF(x.endBlock())
			}
		}
	}
	return n, x.err
}

func unexpectedEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// take returns the next n bytes. They are valid until the next read.
func (x *xzReader) take(n int) ([]byte, error) {
	p, err := x.in.Peek(n)
	if err == nil {
		_, err = x.in.Discard(n)
	}
	return p, unexpectedEOF(err)
}

// hasValidCRC reports whether p ends in the CRC-32 of its other bytes.
func hasValidCRC(p []byte) bool {
	return crc32.ChecksumIEEE(p[:len(p)-4]) == binary.LittleEndian.Uint32(p[len(p)-4:])
}

// beginStream returns io.EOF at the end of the file.
func (x *xzReader) beginStream() error {
	next, err := x.in.Peek(len(xzMagic))
	switch {
	case err != nil && err != io.EOF, x.streams > 0 && len(next) == 0:
		return err
	case x.streams > 0 && bytes.HasPrefix(next, []byte{0, 0, 0, 0}): // padding
		_, err = x.in.Discard(4)
		return err
	case x.streams > 0 && string(next) != xzMagic:
		return errors.New("other bytes follow the end of the stream")
	}
	header, err := x.take(12)
	if err != nil {
		return err
	}
	if string(header[:6]) != xzMagic || !hasValidCRC(header[6:]) || header[6] != 0 {
		return errors.New("the header of the stream is invalid")
	}
	switch header[7] {
	case xzNoCheck:
		x.check = nil
	case xzCRC32:
		x.check = crc32.NewIEEE()
	case xzCRC64:
		x.check = crc64.New(crc64.MakeTable(crc64.ECMA))
	case xzSHA256:
		x.check = sha256.New()
	default:
		return errors.New("the stream has an unknown kind of checksum")
	}
	x.flags, x.blocks, x.sizes = slices.Clone(header[6:8]), 0, 0
	x.streams++
	return nil
}

func (x *xzReader) beginBlock() error {
	first, err := x.in.Peek(1)
	if err != nil {
		return err
	}
	if first[0] == 0 {
		return x.endStream()
	}
	header, err := x.take(4 * (int(first[0]) + 1))
	if err != nil {
		return err
	}
	invalid := errors.New("the header of a block is invalid")
	flags, rest := header[1], header[2:len(header)-4]
	if !hasValidCRC(header) || flags&0x3c != 0 {
		return invalid
	}
	for _, hasSize := range []byte{0x40, 0x80} { // The index repeats the sizes.
		if _, n := binary.Uvarint(rest); flags&hasSize != 0 {
			rest = rest[max(n, 0):]
		}
	}
	if len(rest) < 3 {
		return invalid
	}
	const lzma2 = 0x21
	if flags&3 != 0 || rest[0] != lzma2 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "xz filters other than LZMA2, such as delta, are not supported").WithHint("Decompress the file first.")
	}
	window, err := lzma.DecodeDictCap(rest[2])
	if err != nil || rest[1] != 1 {
		return invalid
	}
	x.header, x.packed, x.content = uint64(len(header)), 0, 0
	if x.check != nil {
		x.check.Reset()
	}
	ahead, err := x.in.Peek(x.in.Size())
	if err != nil && err != io.EOF {
		return err
	}
	if size, whole := lzma2Size(ahead); whole {
		window = min(window, size)
	}
	if err := checkWindow(window); err != nil {
		return err
	}
	x.block, err = lzma.Reader2Config{DictCap: int(max(window, lzma.MinDictCap))}.NewReader2(xzBlock{x})
	return err
}

// lzma2Size returns the size of the content of a block, if p has all its chunks. A small
// block then needs no large dictionary.
func lzma2Size(p []byte) (size int64, whole bool) {
	for len(p) >= 5 && p[0] != 0 {
		content := int(binary.BigEndian.Uint16(p[1:])) + 1
		length := 3 + content
		if p[0] >= 0x80 { // compressed, and from 0xc0 with new properties
			content += int(p[0]&0x1f) << 16
			length = 5 + int(p[0]>>6&1) + int(binary.BigEndian.Uint16(p[3:])) + 1
		}
		size, p = size+int64(content), p[min(length, len(p)):]
	}
	return size, len(p) > 0 && p[0] == 0
}

func checkWindow(size int64) error {
	if size <= maxWindow {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the compressed data needs a dictionary of %s, and the limit is %s",
		humanize.IBytes(uint64(size)), humanize.IBytes(maxWindow)).WithHint("Decompress the file first.")
}

// xzBlock counts the bytes that the decoder of a block takes.
type xzBlock struct{ x *xzReader }

func (b xzBlock) Read(p []byte) (int, error) {
	n, err := b.x.in.Read(p)
	b.x.packed += uint64(n)
	return n, unexpectedEOF(err)
}

func (x *xzReader) endBlock() error {
	var sum []byte
	if x.check != nil {
		if sum = x.check.Sum(nil); x.flags[1] != xzSHA256 {
			slices.Reverse(sum)
		}
	}
	padding := int(-x.packed & 3)
	end, err := x.take(padding + len(sum))
	if err != nil {
		return err
	}
	if !bytes.Equal(end, append(make([]byte, padding), sum...)) {
		return errors.New("the checksum of a block is wrong")
	}
	x.sizes = addSize(addSize(x.sizes, x.header+x.packed+uint64(len(sum))), x.content)
	x.block, x.blocks = nil, x.blocks+1
	return nil
}

func addSize(sum uint32, size uint64) uint32 {
	return crc32.Update(sum, crc32.IEEETable, binary.AppendUvarint(nil, size))
}

// endStream checks the index and the footer.
func (x *xzReader) endStream() error {
	invalid := errors.New("the index does not match the blocks")
	var sum, sizes uint32 // of the whole index, and of its sizes
	length := 0
	for i := range 2 + 2*x.blocks { // a zero, the number of blocks, and two sizes for each
		n, err := binary.ReadUvarint(x.in)
		switch {
		case err != nil:
			return err
		case i == 1 && n != x.blocks:
			return invalid
		case i > 1:
			sizes = addSize(sizes, n)
		}
		sum, length = addSize(sum, n), length+len(binary.AppendUvarint(nil, n))
	}
	padding := make([]byte, -length&3)
	want := binary.LittleEndian.AppendUint32(padding, crc32.Update(sum, crc32.IEEETable, padding))
	footer := append(binary.LittleEndian.AppendUint32(nil, uint32(length+len(padding))/4), x.flags...)
	want = slices.Concat(binary.LittleEndian.AppendUint32(want, crc32.ChecksumIEEE(footer)), footer, []byte("YZ"))
	end, err := x.take(len(want))
	if err == nil && (sizes != x.sizes || !bytes.Equal(end, want)) {
		err = invalid
	}
	x.flags = nil
	return err
}
