package unpack

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"skein/sqlstate"
)

// The codecs. Deflate has no header, so only a container can name it.
const (
	Gzip    = "gzip"
	Zstd    = "zstd"
	Bzip2   = "bzip2"
	XZ      = "xz"
	Deflate = "deflate"
)

// maxWindow bounds the memory of a decoder. It admits `zstd --long` and `xz -9`.
const maxWindow = 128 << 20

// Detect returns the codec of a stream by its first bytes, or "".
func Detect(head []byte) string {
	switch {
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		return Gzip
	case bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")), len(head) > 4 && head[0]>>4 == 5 && string(head[1:4]) == "\x2a\x4d\x18":
		return Zstd
	case bytes.HasPrefix(head, []byte(xzMagic)):
		return XZ
	case len(head) >= 10 && string(head[:3]) == "BZh" && (string(head[4:10]) == "1AY&SY" || string(head[4:10]) == "\x17rE8P\x90"):
		return Bzip2 // a block or the end follows the level
	}
	return ""
}

// Decoder decompresses one stream after another, and reuses its memory where the codec can.
// Concatenated streams are one. Its errors have a SQLSTATE, except for a cancellation.
type Decoder struct {
	ctx   context.Context
	codec string
	in    *bufio.Reader
	out   io.Reader
}

// NewDecoder returns a Decoder without a stream. The caller must close it.
func NewDecoder(ctx context.Context, codec string) *Decoder {
	return &Decoder{ctx: ctx, codec: codec, in: bufio.NewReaderSize(nil, 64<<10)}
}

// Reset starts to read a stream.
func (d *Decoder) Reset(r io.Reader) (err error) {
	d.in.Reset(r)
	switch used := d.out.(type) {
	case *zstd.Decoder:
		return d.damaged(used.Reset(d.in))
	case flate.Resetter:
		return d.damaged(used.Reset(d.in, nil))
	}
	var out io.Reader
	switch d.codec {
	case Gzip:
		out, err = gzip.NewReader(d.in)
	case Zstd:
		out, err = zstd.NewReader(d.in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	case Bzip2:
		out = bzip2.NewReader(d.in)
	case XZ:
		out = &xzReader{in: d.in}
	case Deflate:
		out = flate.NewReader(d.in)
	default:
		return sqlstate.New(sqlstate.ProtocolViolation, "unknown compression %q", d.codec)
	}
	if err == nil {
		d.out = out
	}
	return d.damaged(err)
}

func (d *Decoder) Read(p []byte) (n int, err error) {
	if err := d.ctx.Err(); err != nil {
		return 0, err
	}
	if n, err = guardedRead(d.out, p); err != io.EOF {
		err = d.damaged(err)
	}
	return n, err
}

// Close frees the decoder. It does not close the stream.
func (d *Decoder) Close() {
	if z, ok := d.out.(*zstd.Decoder); ok {
		z.Close()
	}
}

func (d *Decoder) damaged(err error) error { return damaged(d.codec+" data", err) }

// guardedRead turns a panic into an error, because the decoders run on untrusted bytes.
func guardedRead(r io.Reader, p []byte) (n int, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			n, err = 0, fmt.Errorf("%v", cause)
		}
	}()
	return r.Read(p)
}

// damaged gives a decoder's error a SQLSTATE. Errors of the underlying file keep theirs.
func damaged(what string, err error) error {
	if _, known := errors.AsType[*sqlstate.Error](err); err == nil || known || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return sqlstate.New(sqlstate.DataCorrupted, "the %s is damaged or incomplete: %w", what, err)
}
