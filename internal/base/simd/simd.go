package simd

import (
	"math/bits"
	"unsafe"
)

// Integer is the types that the kernels handle.
type Integer interface{ uint8 | int16 | int32 | int64 }

func sizeOf[T Integer]() int { return int(unsafe.Sizeof(T(0))) }

func address[T any](s []T) *byte { return (*byte)(unsafe.Pointer(unsafe.SliceData(s))) }

// isValid returns bit i of a validity bitmap. A nil bitmap has all bits set.
func isValid(valid []byte, i int) int {
	if valid == nil {
		return 1
	}
	return int(valid[i>>3] >> (i & 7) & 1)
}

// SelectRange writes to out the positions of the valid values in [low, high], and returns
// their number. If low is above high, the range wraps around: it leaves out the values
// between them. valid may be nil. out must be as long as values.
func SelectRange[T Integer](out []int32, values []T, valid []byte, low, high T) int {
	out = out[:len(values)]
	start, span := uint64(low), uint64(high)-uint64(low)
	done, n := selectRangeVector(out, values, valid, start, span)
	for i := done; i < len(values); i++ {
		out[n] = int32(i)
		inside := 0
		if uint64(values[i])-start <= span {
			inside = 1
		}
		n += inside & isValid(valid, i)
	}
	return n
}

// SelectMembers is SelectRange for a set. A value is a member if bit value-low of set is 1.
func SelectMembers[T Integer](out []int32, values []T, valid []byte, low int64, set []uint64) int {
	out = out[:len(values)]
	span := uint64(len(set)) * 64
	done, n := 0, 0
	if fitsLanes[T](low, span) {
		done, n = selectMembersVector(out, values, valid, uint64(low), span-1, set)
	}
	for i := done; i < len(values); i++ {
		out[n] = int32(i)
		if at := uint64(values[i]) - uint64(low); at < span {
			n += int(set[at>>6]>>(at&63)) & isValid(valid, i)
		}
	}
	return n
}

// MinMax returns the least and the greatest of one or more values.
func MinMax[T Integer](values []T) (low, high T) {
	low, high = values[0], values[0]
	var lanes [16]int64
	done, bounds := minMaxVector(values, &lanes)
	for _, x := range unsafe.Slice((*T)(unsafe.Pointer(&lanes)), bounds) {
		low, high = min(low, x), max(high, x)
	}
	for _, x := range values[done:] {
		low, high = min(low, x), max(high, x)
	}
	return low, high
}

// LongestStep returns the greatest difference between neighbours among ascending offsets, or 0.
func LongestStep(offsets []int32) (longest int32) {
	done := 0
	if steps := (len(offsets) - 1) / 8; enabled && steps > 0 {
		done = 8 * longestStepAVX2((*byte)(unsafe.Pointer(&longest)), address(offsets), nil, steps)
	}
	for i := done + 1; i < len(offsets); i++ {
		longest = max(longest, offsets[i]-offsets[i-1])
	}
	return longest
}

// Unpack decodes a prefix of out, and returns its length. That is a multiple of 8 and may
// be 0: the caller has the portable loop. src holds differences from base in width bits
// each, least significant bit first.
func Unpack[T Integer](out []T, src []byte, base int64, width uint) int {
	reach := 32 // the bytes that a group may read
	if width > maxUnpackWidth {
		reach = 64
	}
	if size := sizeOf[T](); size < 4 || size == 4 && width > maxUnpackWidth || width > maxWideWidth || len(src) < reach {
		return 0
	}
	groups := len(out) / 8
	if groups*int(width) > len(src)-reach {
		groups = (len(src) - reach) / int(width)
	}
	return unpackVector(out, src, groups, base, int(width))
}

// maxWideWidth is the widest value that fits 64 bits at any bit offset.
const maxWideWidth = 56

// maxUnpackWidth is the widest value that fits 32 bits at any bit offset.
const maxUnpackWidth = 25

// IndexPair returns the least i with text[i]|fold == first and text[i+distance]|fold ==
// second, or -1.
func IndexPair(text []byte, first, second byte, distance int, fold byte) int {
	for i := indexPairVector(text, first, second, distance, fold); i+distance < len(text); i++ {
		if text[i]|fold == first && text[i+distance]|fold == second {
			return i
		}
	}
	return -1
}

// Compress copies the values whose bits are set in keep to the start of out, and returns their number.
// A value has width bytes. keep has no bit beyond the values. out is as long as values, and may be values.
func Compress(out, values []byte, width int, keep []uint64) int {
	rows := len(values) / width
	out, keep = out[:len(values)], keep[:(rows+63)/64]
	done, n := compressVector(out, values, width, keep)
	for done < rows {
		word := keep[done>>6] >> (done & 63)
		if word == 0 {
			done = (done | 63) + 1
			continue
		}
		gap := bits.TrailingZeros64(word)
		run := bits.TrailingZeros64(^(word >> gap))
		copy(out[n*width:], values[(done+gap)*width:][:run*width])
		done, n = done+gap+run, n+run
	}
	return n
}
