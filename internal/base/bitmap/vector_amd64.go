package bitmap

import (
	"math"

	"golang.org/x/sys/cpu"
)

// hasAVX512 is false if GODEBUG has cpu.avx512f=off or cpu.avx2=off.
var hasAVX512 = cpu.X86.HasAVX2 && cpu.X86.HasAVX512F

//go:noescape
func keepAVX512(out, rows *int32, steps int, bits *byte, limit int) (done, kept int)

//go:noescape
func gatherAVX512(dst *byte, rows *int32, steps int, bits *byte, limit int) (done int)

// wordRows is the number of rows whose bits lie in whole 32-bit words of a bitmap.
func wordRows(bits []byte) int { return min(len(bits)/4*32, math.MaxInt32) }

// keepVector is Keep for a prefix of rows, whose length it also returns.
func keepVector(out, rows []int32, bits []byte) (done, kept int) {
	if !hasAVX512 || len(rows) < step || len(bits) == 0 {
		return 0, 0
	}
	return keepAVX512(&out[:len(rows)][0], &rows[0], len(rows)/step, &bits[0], wordRows(bits))
}

// gatherVector is Gather to bit 0 for a prefix of rows, whose length it returns.
func gatherVector(dst, src []byte, rows []int32) (done int) {
	steps := min(len(rows)/step, len(dst)/2)
	if !hasAVX512 || steps == 0 || len(src) == 0 {
		return 0
	}
	return gatherAVX512(&dst[0], &rows[0], steps, &src[0], wordRows(src))
}
