package simd

import "golang.org/x/sys/cpu"

var hasMemberKernels = cpu.X86.HasAVX512F && cpu.X86.HasAVX512DQ && cpu.X86.HasAVX512BW && cpu.X86.HasBMI2

// Each kernel handles 16 rows per step.

//go:noescape
func keepMembers32AVX512(out, rows *int32, values *byte, steps int, set *uint64, low, last uint64) int

//go:noescape
func keepMembers64AVX512(out, rows *int32, values *byte, steps int, set *uint64, low, last uint64) int

//go:noescape
func keepBloom32AVX512(out, rows *int32, values *byte, steps int, set *uint64, shift, first, second uint64) int

//go:noescape
func keepBloom64AVX512(out, rows *int32, values *byte, steps int, set *uint64, shift, first, second uint64) int

func keepMembersVector[T Integer](out, rows []int32, values []T, set *Set) (done, n int) {
	steps, span := len(rows)/16, uint64(len(set.Words))*64
	switch {
	case !FastMembers() || steps == 0 || sizeOf[T]() < 4 || !set.Bloom && !fitsLanes[T](set.Low, span):
		return 0, 0
	case set.Bloom && sizeOf[T]() == 4:
		n = keepBloom32AVX512(&out[0], &rows[0], address(values), steps, &set.Words[0], uint64(set.shift()), bloomFirst, bloomSecond)
	case set.Bloom:
		n = keepBloom64AVX512(&out[0], &rows[0], address(values), steps, &set.Words[0], uint64(set.shift()), bloomFirst, bloomSecond)
	case sizeOf[T]() == 4:
		n = keepMembers32AVX512(&out[0], &rows[0], address(values), steps, &set.Words[0], uint64(set.Low), span-1)
	default:
		n = keepMembers64AVX512(&out[0], &rows[0], address(values), steps, &set.Words[0], uint64(set.Low), span-1)
	}
	return 16 * steps, n
}
