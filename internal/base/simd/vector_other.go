//go:build !amd64

package simd

var enabled = false

func selectRangeVector[T Integer]([]int32, []T, []byte, uint64, uint64) (done, n int) { return 0, 0 }

func selectMembersVector[T Integer]([]int32, []T, []byte, uint64, uint64, []uint64) (done, n int) {
	return 0, 0
}

func minMaxVector[T Integer]([]T, *[16]int64) int { return 0 }

func unpackVector[T Integer]([]T, []byte, int, int64, int) int { return 0 }

func indexPairVector([]byte, byte, byte, int, byte) int { return 0 }

func compressVector([]byte, []byte, int, []uint64) (done, n int) { return 0, 0 }
