// Package alloc makes large slices on the Go heap at less cost than make.
//
// The cost of a large slice is in clearing it, in a page fault for every 4 KiB, and in TLB
// misses when it is read at random. Huge pages avoid the last two.
package alloc

import (
	"strings"
	"sync/atomic"
	"unsafe"
)

// Sizes in bytes from which a slice is not cleared, and from which it lies in huge pages.
const (
	medium = 1 << 10
	large  = 128 << 10
)

var hugePages atomic.Bool

// UseHugePages lets the process ask the operating system for huge pages. They can make
// its resident size exceed the heap's.
func UseHugePages() { hugePages.Store(true) }

// Uncleared returns n elements with unspecified contents, aligned to 8 bytes. T must not
// contain pointers.
func Uncleared[T any](n int) []T {
	var zero T
	size := n * int(unsafe.Sizeof(zero))
	switch {
	case size == 0:
		return make([]T, n)
	case size < medium:
		return unsafe.Slice((*T)(unsafe.Pointer(&make([]uint64, (size+7)/8)[0])), n)
	}
	// Only a strings.Builder gets memory that the runtime has not cleared.
	var b strings.Builder
	b.Grow(size)
	b.WriteByte(0) // an empty string has no address
	first := unsafe.Pointer(unsafe.StringData(b.String()))
	if size >= large && hugePages.Load() {
		adviseHugePages(uintptr(first), uintptr(size))
	}
	return unsafe.Slice((*T)(first), n)
}
