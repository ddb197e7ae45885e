package mem

import (
	"reflect"
	"strings"
	"unsafe"
)

// ReuseBytes returns n bytes, using b's memory if it is large enough. New memory is
// aligned for any value type.
func ReuseBytes(b []byte, n int) []byte {
	if cap(b) >= n {
		return b[:n]
	}
	return alignedBytes(n, max(n, 64))
}

func alignedBytes(n, capacity int) []byte {
	words := make([]uint64, (capacity+7)/8)
	if len(words) == 0 {
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(words))), len(words)*8)[:n]
}

// dirtyBytes returns n bytes that nobody has cleared: what is large takes long to
// clear, and Go does not stop for a cancelled query. Of all that Go's library offers,
// only a strings.Builder has such memory. It is aligned for any type, as large
// allocations are.
func dirtyBytes(n int) []byte {
	var b strings.Builder
	b.Grow(n)
	b.WriteByte(0) // a string without bytes has no address
	return unsafe.Slice(unsafe.StringData(b.String()), n)
}

// ChunkBytes is the amount of memory that is processed between two checks for
// cancellation.
const ChunkBytes = 4 << 20

// InChunks calls f on consecutive chunks of s. It stops with an error if the query is
// canceled.
func InChunks[T any](acct *Account, s []T, f func(from int, piece []T)) error {
	var zero T
	size := max(1, ChunkBytes/int(max(1, unsafe.Sizeof(zero))))
	for from := 0; from < len(s); from += size {
		if from > 0 {
			if err := Interrupted(acct); err != nil {
				return err
			}
		}
		f(from, s[from:min(from+size, len(s))])
	}
	return nil
}

// Grow returns s with the same length and capacity for n more elements. The capacity at
// least doubles when it changes. Grow reserves the memory before it allocates. On any
// error, including cancellation, it returns s unchanged.
func Grow[T any](acct *Account, s []T, n int) ([]T, error) {
	need := len(s) + n
	if need <= cap(s) {
		return s, nil
	}
	var zero T
	size := int64(unsafe.Sizeof(zero))
	capacity := max(need, 2*cap(s), 64)
	if acct.overflow.holds(unsafe.Pointer(unsafe.SliceData(s))) {
		return growMapped(acct, s, capacity)
	}
	if err := acct.Reserve(int64(capacity-cap(s)) * size); err != nil {
		if acct.overflow.takes(err, int64(capacity)*size, reflect.TypeFor[T]()) {
			return growMapped(acct, s, capacity)
		}
		return s, err
	}
	grown, err := withRoom(acct, s, capacity)
	if err != nil {
		acct.Release(int64(capacity-cap(s)) * size)
		return s, err
	}
	return grown, nil
}

// withRoom is a copy of s with room for more, which is cleared: of bytes, which most of
// a store is, in pieces.
func withRoom[T any](acct *Account, s []T, capacity int) ([]T, error) {
	var grown []T
	clean := true
	if b, ok := any(&grown).(*[]byte); !ok {
		grown = make([]T, capacity)
	} else if clean = capacity < ChunkBytes; clean {
		*b = alignedBytes(capacity, capacity)
	} else {
		*b = dirtyBytes(capacity)
	}
	err := InChunks(acct, s, func(from int, piece []T) { copy(grown[from:], piece) })
	if err == nil && !clean {
		err = InChunks(acct, grown[len(s):], func(_ int, piece []T) { clear(piece) })
	}
	return grown[:len(s):capacity], err
}

// Free releases the memory of a slice from Grow and returns nil.
func Free[T any](acct *Account, s []T) []T {
	if acct.overflow.free(unsafe.Pointer(unsafe.SliceData(s))) {
		return nil
	}
	var zero T
	acct.Release(int64(cap(s)) * int64(unsafe.Sizeof(zero)))
	return nil
}

// Extend lengthens *s to at least n elements and charges acct. The new elements are
// zero.
func Extend[T any](acct *Account, s *[]T, n int) error {
	old := len(*s)
	if n <= old {
		return nil
	}
	grown, err := Grow(acct, *s, n-old)
	if err != nil {
		return err
	}
	*s = grown[:n]
	clear((*s)[old:])
	return nil
}
