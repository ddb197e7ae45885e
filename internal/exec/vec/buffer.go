package vec

import (
	"unsafe"

	"skein/columnar"
)

// fewRows is the capacity of a buffer that has seen only short batches. Many operators of a small
// query see no others.
const fewRows = 128

// Resize returns a slice of length n with unspecified contents. It reuses s, or
// allocates room for fewRows or for at least one batch.
func Resize[T any](s []T, n int) []T {
	if cap(s) >= n {
		return s[:n]
	}
	if n <= fewRows {
		return make([]T, n, fewRows)
	}
	return make([]T, n, max(n, columnar.BatchRows))
}

// FillMissing sets the first n ids to -1.
func FillMissing(ids []int32, n int) {
	for i := range ids[:n] {
		ids[i] = -1
	}
}

// FillBits sets bits [lo, hi).
func FillBits(bitmap []byte, lo, hi int) {
	for lo < hi && lo&7 != 0 {
		bitmap[lo>>3] |= 1 << (lo & 7)
		lo++
	}
	for ; lo+8 <= hi; lo += 8 {
		bitmap[lo>>3] = 0xff
	}
	for ; lo < hi; lo++ {
		bitmap[lo>>3] |= 1 << (lo & 7)
	}
}

// BytesAs reinterprets b as a slice of T without copying it.
func BytesAs[T any](b []byte) []T {
	if len(b) == 0 {
		return nil
	}
	var zero T
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/int(unsafe.Sizeof(zero)))
}
