package encoding

import (
	"encoding/binary"
	"fmt"
	"sync"
)

// blockReader consumes the bytes of one block. After its first error it has no more bytes, and integers that it returns are
// unspecified.
type blockReader struct {
	stack
	src    []byte
	err    error
	enc    encoding
	flags  byte
	rows   int
	shared shared
}

var blockReaders = sync.Pool{New: func() any { return new(blockReader) }}

// openBlock returns a reader that stands before the validity of a block of at least 2 bytes. sh may be nil.
func openBlock(src []byte, rows int, sh *shared) *blockReader {
	r := blockReaders.Get().(*blockReader)
	r.enc, r.flags, r.src, r.rows = encoding(src[0]), src[1], src[2:], rows
	if sh != nil {
		r.shared = *sh
	}
	return r
}

// close ends the use of the reader and of its integers. It returns the first error, or one for bytes that are left.
func (r *blockReader) close() error {
	if len(r.src) > 0 {
		r.fail("%d bytes after a block", len(r.src))
	}
	err := r.err
	*r = blockReader{stack: stack{words: r.words}}
	blockReaders.Put(r)
	return err
}

func (r *blockReader) fail(format string, args ...any) { r.check(fmt.Errorf(format, args...)) }

// check records an error, and reports whether there has been none.
func (r *blockReader) check(err error) bool {
	if r.err == nil && err != nil {
		r.err, r.src = err, nil
	}
	return r.err == nil
}

func (r *blockReader) bytes(n int) (b []byte) {
	if n > len(r.src) {
		r.fail("a block ends %d bytes early", n-len(r.src))
		return nil
	}
	b, r.src = r.src[:n], r.src[n:]
	return b
}

func (r *blockReader) varint() int64 {
	v, n := binary.Varint(r.src)
	if n <= 0 {
		r.fail("a block has a malformed number")
		return 0
	}
	r.src = r.src[n:]
	return v
}

// count reads a number between 0 and limit.
func (r *blockReader) count(limit int) int {
	n := r.varint()
	if uint64(n) > uint64(limit) {
		r.fail("a block counts %d of at most %d", n, limit)
		return 0
	}
	return int(n)
}
