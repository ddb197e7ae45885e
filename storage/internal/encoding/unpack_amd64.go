package encoding

import (
	"unsafe"

	"golang.org/x/sys/cpu"

	"skein/internal/base/simd"
)

// hasVBMI is false if GODEBUG has cpu.avx512f=off or cpu.avx2=off.
var hasVBMI = cpu.X86.HasAVX2 && cpu.X86.HasBMI2 && cpu.X86.HasAVX512F && cpu.X86.HasAVX512BW && cpu.X86.HasAVX512VBMI

//go:noescape
func unpack64AVX512(out, src *byte, steps, stride int, layout *[128]byte, mask, base uint64)

//go:noescape
func unpack32AVX512(out, src *byte, steps, stride int, layout *[128]byte, mask, base uint64)

var layouts32, layouts64 = laneLayouts(4), laneLayouts(8)

// laneLayouts has the kernels' layout for each width that fits a lane of size bytes at any bit offset.
func laneLayouts(size int) [][128]byte {
	table := make([][128]byte, 8*size-6)
	for width := range table {
		for lane := range 64 / size {
			for i := range size {
				table[width][lane*size+i] = byte(lane*width/8 + i)
			}
			table[width][64+lane*size] = byte(lane * width % 8)
		}
	}
	return table
}

// unpackVector decodes a prefix of a frame and returns its length, which is a multiple of 8.
func unpackVector[T packable](out []T, src []byte, base int64, width uint) int {
	size := int(unsafe.Sizeof(T(0)))
	steps, lanes := len(out)*size/64, 64/size
	to, from := (*byte)(unsafe.Pointer(unsafe.SliceData(out))), unsafe.SliceData(src)
	switch {
	case hasVBMI && steps > 0 && size == 8 && int(width) < len(layouts64):
		unpack64AVX512(to, from, steps, int(width), &layouts64[width], 1<<width-1, uint64(base))
	case hasVBMI && steps > 0 && size == 4 && int(width) < len(layouts32):
		unpack32AVX512(to, from, steps, 2*int(width), &layouts32[width], 1<<width-1, uint64(base))
	default:
		return simd.Unpack(out, src, base, width)
	}
	return steps * lanes
}

//go:noescape
func scaleFMA(values *int64, steps int, high, low float64, bias uint64)

// scaleVector is scale.applyAll for a prefix of the values, whose length it returns.
func scaleVector(values []int64, s scale) int {
	if !cpu.X86.HasAVX2 || !cpu.X86.HasFMA || len(values) < 8 {
		return 0
	}
	scaleFMA(&values[0], len(values)/8, s.high, s.low, integerBiasBits)
	return len(values) &^ 7
}
