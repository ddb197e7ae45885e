package parquetread

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
)

// The type codes of Thrift's compact protocol.
const (
	thriftTrue = iota + 1
	thriftFalse
	thriftByte
	thriftI16
	thriftI32
	thriftI64
	thriftDouble
	thriftBinary
	thriftList
	thriftSet
	thriftMap
	thriftStruct
	thriftUUID
)

const maxThriftDepth = 32

var (
	errTruncated = errors.New("the data ends too early")
	errThrift    = errors.New("the metadata is malformed")
)

// thrift decodes Thrift's compact protocol. It allocates nothing. After an error, all
// methods return zero values.
type thrift struct {
	data []byte
	kind byte // type of the next value; 0 once the value is consumed
	err  error
}

func (t *thrift) fail(err error) {
	if t.err == nil {
		t.err = err
	}
	t.data = nil
}

func (t *thrift) take(n uint64) []byte {
	if n > uint64(len(t.data)) {
		t.fail(errTruncated)
		return nil
	}
	p := t.data[:n:n]
	t.data = t.data[n:]
	return p
}

func (t *thrift) byte() byte {
	if p := t.take(1); p != nil {
		return p[0]
	}
	return 0
}

func (t *thrift) uvarint() uint64 {
	x, n := binary.Uvarint(t.data)
	switch {
	case n == 0:
		t.fail(errTruncated)
	case n < 0:
		t.fail(errThrift)
	default:
		t.data = t.data[n:]
	}
	return x
}

func unzigzag(x uint64) int64 { return int64(x>>1) ^ -int64(x&1) }

// expect consumes the type of the next value, which must lie in a range of codes.
func (t *thrift) expect(first, last byte) byte {
	kind := t.kind
	t.kind = 0
	if kind < first || kind > last {
		t.fail(errThrift)
	}
	return kind
}

func (t *thrift) bool() bool { return t.expect(thriftTrue, thriftFalse) == thriftTrue }

func (t *thrift) int64() int64 {
	if t.expect(thriftByte, thriftI64) == thriftByte {
		return int64(int8(t.byte()))
	}
	return unzigzag(t.uvarint())
}

// int reads an integer of at most 32 bits.
func (t *thrift) int() int {
	x := t.int64()
	if x < math.MinInt32 || x > math.MaxInt32 {
		t.fail(errThrift)
		return 0
	}
	return int(x)
}

func (t *thrift) binary() []byte {
	t.expect(thriftBinary, thriftBinary)
	return t.take(t.uvarint())
}

// fields yields the field ids of a struct. It skips the values that the loop does not read.
func (t *thrift) fields() iter.Seq[int] {
	return func(yield func(int) bool) { t.eachField(0, yield) }
}

func (t *thrift) eachField(depth int, yield func(int) bool) {
	t.expect(thriftStruct, thriftStruct)
	for id := 0; t.err == nil; {
		head := t.byte()
		if head == 0 {
			return
		}
		if id += int(head >> 4); head>>4 == 0 {
			id = int(unzigzag(t.uvarint()))
		}
		t.kind = head & 15
		if t.kind == 0 {
			t.fail(errThrift)
		}
		if t.err != nil || !yield(id) {
			return
		}
		t.skip(depth + 1)
	}
}

// elements yields once for each element of a list.
func (t *thrift) elements() iter.Seq[int] {
	return func(yield func(int) bool) { t.eachElement(0, yield) }
}

func (t *thrift) eachElement(depth int, yield func(int) bool) {
	t.expect(thriftList, thriftSet)
	head := t.byte()
	n := uint64(head >> 4)
	if n == 15 {
		n = t.uvarint()
	}
	for i := 0; uint64(i) < n && t.err == nil; i++ {
		t.kind = elementKind(head & 15)
		if !yield(i) {
			return
		}
		t.skip(depth + 1)
	}
}

// elementKind returns the type of a container's element. A boolean takes a byte there.
func elementKind(kind byte) byte { return max(kind, thriftByte) }

// skip passes over the next value, unless it is already consumed.
func (t *thrift) skip(depth int) {
	if depth > maxThriftDepth {
		t.fail(errThrift)
		return
	}
	ignore := func(int) bool { return true }
	switch t.kind {
	case 0, thriftTrue, thriftFalse:
	case thriftByte, thriftI16, thriftI32, thriftI64:
		t.int64()
	case thriftDouble:
		t.take(8)
	case thriftUUID:
		t.take(16)
	case thriftBinary:
		t.binary()
	case thriftList, thriftSet:
		t.eachElement(depth, ignore)
	case thriftStruct:
		t.eachField(depth, ignore)
	case thriftMap:
		if n := t.uvarint(); n > 0 {
			for kinds := t.byte(); n > 0 && t.err == nil; n-- {
				t.kind = elementKind(kinds >> 4)
				t.skip(depth + 1)
				t.kind = elementKind(kinds & 15)
				t.skip(depth + 1)
			}
		}
	default:
		t.fail(errThrift)
	}
	t.kind = 0
}
