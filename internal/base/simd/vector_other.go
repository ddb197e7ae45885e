//go:build !amd64

package simd

var enabled = false

func selectRangeVector[T Integer]([]int32, []T, []byte, uint64, uint64) (done, n int) { return 0, 0 }

func selectMembersVector[T Integer]([]int32, []T, []byte, uint64, uint64, []uint64) (done, n int) {
	return 0, 0
}

func minMaxVector[T Integer]([]T, *[16]int64) (done, bounds int) { return 0, 0 }

func unpackVector[T Integer]([]T, []byte, int, int64, int) int { return 0 }

func indexPairVector([]byte, byte, byte, int, byte) int { return 0 }

func compressVector([]byte, []byte, int, []uint64) (done, n int) { return 0, 0 }

// No kernel is called while enabled is false.
var (
	less8AVX2, less16AVX2, less32AVX2, less64AVX2, lessDoubleAVX2                                    compareKernel
	equal8AVX2, equal16AVX2, equal32AVX2, equal64AVX2, equalDoubleAVX2, codesInAVX2, stringStopsAVX2 compareKernel

	add32AVX2, add64AVX2, subtract32AVX2, subtract64AVX2                                    arithKernel
	multiply32AVX2, multiply64AVX2, multiplyTo128AVX2, multiply128AVX2                      arithKernel
	from128AVX2, to128AVX2, from16AVX2, from32AVX2, to32AVX2, toDoubleAVX2, longestStepAVX2 arithKernel
)
