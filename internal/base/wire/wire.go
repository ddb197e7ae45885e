package wire

import (
	"encoding/binary"
	"errors"
)

// ErrShort reports a record that is truncated or has a length out of bounds.
var ErrShort = errors.New("encoded record ends early")

// Reader decodes the fields of a record in order. The first failure is sticky, so
// callers check Err or Done once at the end.
type Reader struct {
	b   []byte
	err error
}

// NewReader returns a Reader at the start of a record.
func NewReader(record []byte) *Reader { return &Reader{b: record} }

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.b) }

// Rest returns the unread bytes without consuming them.
func (r *Reader) Rest() []byte { return r.b }

// Err returns the first failure.
func (r *Reader) Err() error { return r.err }

// Fail marks the record as malformed.
func (r *Reader) Fail() { r.err = ErrShort }

// Take reads n bytes. The result aliases the record.
func (r *Reader) Take(n uint64) []byte {
	if r.err != nil || n > uint64(len(r.b)) {
		r.err = ErrShort
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// Uint32 reads a little-endian integer.
func (r *Reader) Uint32() uint32 {
	if b := r.Take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

// Uint64 reads a little-endian integer.
func (r *Reader) Uint64() uint64 {
	if b := r.Take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// BigEndian64 reads a big-endian integer.
func (r *Reader) BigEndian64() uint64 {
	if b := r.Take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Uvarint reads an unsigned varint.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	if r.err != nil || n <= 0 {
		r.err = ErrShort
		return 0
	}
	r.b = r.b[n:]
	return v
}

// Varint reads a signed varint.
func (r *Reader) Varint() int64 {
	v, n := binary.Varint(r.b)
	if r.err != nil || n <= 0 {
		r.err = ErrShort
		return 0
	}
	r.b = r.b[n:]
	return v
}

// Count reads an unsigned varint and fails if it exceeds limit.
func (r *Reader) Count(limit uint64) int {
	n := r.Uvarint()
	if n > limit {
		r.err = ErrShort
		return 0
	}
	return int(n)
}

// Bytes reads a length-prefixed byte string. The result aliases the record.
func (r *Reader) Bytes() []byte { return r.Take(r.Uvarint()) }

// Text reads a length-prefixed string.
func (r *Reader) Text() string { return string(r.Bytes()) }

// Done returns the first failure, or an error if unread bytes remain.
func (r *Reader) Done() error {
	if r.err == nil && len(r.b) > 0 {
		return errors.New("encoded record has trailing bytes")
	}
	return r.err
}

// AppendBytes appends b with a length prefix.
func AppendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// AppendString appends s with a length prefix.
func AppendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// BigEndian64 encodes v so that byte order equals numeric order.
func BigEndian64(v uint64) []byte { return binary.BigEndian.AppendUint64(nil, v) }
