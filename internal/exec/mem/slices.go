package mem

import (
	"reflect"
	"unsafe"

	"skein/internal/base/alloc"
)

// ReuseBytes returns n bytes, using b's memory if it is large enough. New memory is
// aligned for any value type.
func ReuseBytes(b []byte, n int) []byte {
	if cap(b) >= n {
		return b[:n]
	}
	return alloc.Uncleared[byte](max(n, 64))[:n]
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
// error, including cancellation, it returns s unchanged. The added capacity is zero only
// if s had none.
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

// Uncleared returns n elements with unspecified contents, as a slice that Free accepts. Its pages are
// first touched by whoever fills it. T must not contain pointers.
func Uncleared[T any](acct *Account, n int) ([]T, error) {
	var zero T
	if acct.Reserve(int64(n)*int64(unsafe.Sizeof(zero))) == nil {
		return alloc.Uncleared[T](n), nil
	}
	s, err := Grow[T](acct, nil, n) // which may overflow to a file
	if err != nil {
		return nil, err
	}
	return s[:n], nil
}

// withRoom copies s to a slice of the given capacity, in pieces.
func withRoom[T any](acct *Account, s []T, capacity int) ([]T, error) {
	if hasPointers(reflect.TypeFor[T]()) {
		return append(make([]T, 0, capacity), s...), nil
	}
	grown := alloc.Uncleared[T](capacity)
	if cap(s) == 0 {
		return grown[:0], InChunks(acct, grown, func(_ int, piece []T) { clear(piece) })
	}
	return grown[:len(s)], InChunks(acct, s, func(from int, piece []T) { copy(grown[from:], piece) })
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
	if cap(*s) > 0 { // Grow has cleared a slice's first memory.
		clear(grown[old:n])
	}
	*s = grown[:n]
	return nil
}
