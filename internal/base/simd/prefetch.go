package simd

import "unsafe"

// A loop that does much with each element overlaps few of its cache misses. The functions
// in this file load the elements ahead of such a loop. They do nothing for a small array.

// cachedBytes is the size up to which an array is assumed to be in the cache.
const cachedBytes = 256 << 10

// Prefetch loads the start of values[i] for each i in positions.
func Prefetch[T any](values []T, positions []int32) {
	var zero T
	size := int(unsafe.Sizeof(zero))
	if len(values)*size > cachedBytes && len(positions) > 0 && !prefetchVector(address(values), size, positions) {
		touch(unsafe.Slice(address(values), len(values)*size), size, positions)
	}
}

// PrefetchWhole is Prefetch for values that may lie in several cache lines. It loads all of them. It also loads those of
// a smaller array, which another core may have written last.
func PrefetchWhole[T any](values []T, positions []int32) {
	const line, fewBytes = 64, 16 << 10
	var zero T
	size := int(unsafe.Sizeof(zero))
	if len(values)*size <= fewBytes || len(positions) == 0 {
		return
	}
	data := unsafe.Slice(address(values), len(values)*size)
	for offset := 0; offset < size+line-1; offset += line {
		if from := data[min(offset, size-1):]; !prefetchVector(&from[0], size, positions) {
			touch(from, size, positions)
		}
	}
}

// prefetchBuckets loads slots[stride*(hash&mask)] for each hash.
func prefetchBuckets(slots []uint64, stride int, mask uint64, hashes []uint64) {
	if 8*len(slots) > cachedBytes && len(hashes) > 0 && !prefetchBucketsVector(slots, stride, mask, hashes) {
		touchBuckets(slots, uint64(stride), mask, hashes)
	}
}

// touch returns a sum and is not inlined, or the compiler would remove it.
//
//go:noinline
func touch(data []byte, size int, positions []int32) (sum byte) {
	for _, i := range positions {
		sum += data[int(i)*size]
	}
	return sum
}

//go:noinline
func touchBuckets(slots []uint64, stride, mask uint64, hashes []uint64) (sum uint64) {
	for _, hash := range hashes {
		sum += slots[stride*(hash&mask)]
	}
	return sum
}
