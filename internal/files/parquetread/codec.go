package parquetread

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const codecNone = 0

// codecs maps a compression codec to a function that fills dst exactly, or fails. No
// function starts a goroutine or writes more than dst holds. LZO (3) is missing.
var codecs = map[int]func(dst, src []byte) error{
	1: decodeSnappy, 2: decodeGzip, 4: decodeBrotli, 5: decodeHadoopLZ4, 6: decodeZstd, 7: decodeLZ4,
}

var errPageSize = errors.New("the size differs from the page header")

func checkSize(dst []byte, n int, err error) error {
	if err == nil && n != len(dst) {
		return errPageSize
	}
	return err
}

func decodeSnappy(dst, src []byte) error {
	n, err := s2.DecodedLen(src)
	if err = checkSize(dst, n, err); err == nil {
		_, err = s2.Decode(dst, src)
	}
	return err
}

// readExactly reads a stream to its end, so that the stream verifies its checksum.
func readExactly(dst []byte, r io.Reader) error {
	if _, err := io.ReadFull(r, dst); err != nil {
		return err
	}
	n, err := io.CopyN(io.Discard, r, 1)
	if n > 0 {
		return errPageSize
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

var gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}

func decodeGzip(dst, src []byte) error {
	r := gzipReaders.Get().(*gzip.Reader)
	defer gzipReaders.Put(r)
	if err := r.Reset(bytes.NewReader(src)); err != nil {
		return err
	}
	return readExactly(dst, r)
}

func decodeBrotli(dst, src []byte) error {
	return readExactly(dst, brotli.NewReader(bytes.NewReader(src)))
}

var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecodeAllCapLimit(true))
})

func decodeZstd(dst, src []byte) error {
	decoder, err := zstdDecoder()
	if err != nil {
		return err
	}
	out, err := decoder.DecodeAll(src, dst[:0])
	copy(dst, out) // This does nothing unless the decoder moved its output.
	return checkSize(dst, len(out), err)
}

func decodeLZ4(dst, src []byte) error {
	n, err := lz4.UncompressBlock(src, dst)
	return checkSize(dst, n, err)
}

// decodeHadoopLZ4 reads Hadoop's framing, in which two sizes precede each block. Other writers store one bare block
// under the same codec.
func decodeHadoopLZ4(dst, src []byte) error {
	out, in := dst, src
	for len(in) >= 8 {
		size, stored := int(binary.BigEndian.Uint32(in)), int(binary.BigEndian.Uint32(in[4:]))
		if size > len(out) || stored > len(in)-8 || decodeLZ4(out[:size], in[8:8+stored]) != nil {
			break
		}
		out, in = out[size:], in[8+stored:]
	}
	if len(out) == 0 && len(in) == 0 {
		return nil
	}
	return decodeLZ4(dst, src)
}
