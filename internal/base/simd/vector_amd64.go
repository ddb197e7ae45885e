package simd

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// The functions in this file call the kernels. Each returns how much of its input is done.

// enabled is false if GODEBUG has cpu.avx2=off.
var enabled = cpu.X86.HasAVX2 && cpu.X86.HasPOPCNT

// positions lists the set bits of each byte.
var positions = func() (table [256][8]uint8) {
	for bits := range table {
		n := 0
		for i := range uint8(8) {
			if bits>>i&1 != 0 {
				table[bits][n] = i
				n++
			}
		}
	}
	return table
}()

var allValid byte = 0xff

// validBytes returns the first byte of a validity bitmap and the distance to the next.
func validBytes(valid []byte, groups int) (*byte, int) {
	if valid == nil {
		return &allValid, 0
	}
	return &valid[:groups][0], 1
}

func selectRangeVector[T Integer](out []int32, values []T, valid []byte, low, span uint64) (done, n int) {
	groups := len(values) / 8
	if !enabled || groups == 0 {
		return 0, 0
	}
	bits, step := validBytes(valid, groups)
	switch sizeOf[T]() {
	case 1:
		n = selectRange8AVX2(address(values), groups, bits, step, &positions, &out[0], low, span)
	case 2:
		n = selectRange16AVX2(address(values), groups, bits, step, &positions, &out[0], low, span)
	case 4:
		n = selectRange32AVX2(address(values), groups, bits, step, &positions, &out[0], low, span)
	default:
		n = selectRange64AVX2(address(values), groups, bits, step, &positions, &out[0], low, span)
	}
	return 8 * groups, n
}

func selectMembersVector[T Integer](out []int32, values []T, valid []byte, low, span uint64, set []uint64) (done, n int) {
	groups := len(values) / 8
	if !enabled || groups == 0 || sizeOf[T]() < 4 {
		return 0, 0
	}
	bits, step := validBytes(valid, groups)
	if sizeOf[T]() == 4 {
		return 8 * groups, selectMembers32AVX2(address(values), groups, bits, step, &positions, &out[0], low, span, &set[0])
	}
	return 8 * groups, selectMembers64AVX2(address(values), groups, bits, step, &positions, &out[0], low, span, &set[0])
}

//go:noescape
func minMax16AVX2(values *byte, groups int) (low, high int16)

// minMaxVector writes a number of bounds of type T to lanes. The least and the greatest value are among them.
func minMaxVector[T Integer](values []T, lanes *[16]int64) (done, bounds int) {
	groups := len(values) * sizeOf[T]() / 64
	switch {
	case !enabled || groups < 4 || sizeOf[T]() < 2:
		return 0, 0
	case sizeOf[T]() == 2:
		pair := (*[2]int16)(unsafe.Pointer(lanes))
		pair[0], pair[1] = minMax16AVX2(address(values), groups)
		return groups * 32, len(pair)
	case sizeOf[T]() == 4:
		minMax32AVX2(address(values), groups, address(lanes[:]))
	default:
		minMax64AVX2(address(values), groups, address(lanes[:]))
	}
	return groups * 64 / sizeOf[T](), 128 / sizeOf[T]()
}

// layouts has, for each width, the bytes that go to each of eight lanes, and then the
// lanes' shifts. The upper four lanes count bytes from width/2.
var layouts = func() (table [maxUnpackWidth + 1][64]byte) {
	for width := range table {
		for lane := range 8 {
			bit := lane*width - lane/4*(width/2*8)
			for i := range 4 {
				table[width][4*lane+i] = byte(bit/8 + i)
			}
			table[width][32+4*lane] = byte(bit % 8)
		}
	}
	return table
}()

// wideLayouts has the layout of unpackWideAVX2 for each width.
var wideLayouts = func() (table [maxWideWidth + 1][128]byte) {
	for width := range table {
		for lane := range 8 {
			bit, at := lane*width-lane&^1*width/8*8, lane/4*64+lane%4*8
			for i := range 8 {
				table[width][at+i] = byte(bit/8 + i)
			}
			table[width][at+32] = byte(bit % 8)
		}
	}
	return table
}()

//go:noescape
func unpackWideAVX2(out, src *byte, groups, width int, layout *[128]byte, mask, base uint64)

func unpackVector[T Integer](out []T, src []byte, groups int, base int64, width int) int {
	switch {
	case !enabled || groups == 0:
		return 0
	case width > maxUnpackWidth:
		unpackWideAVX2(address(out), &src[0], groups, width, &wideLayouts[width], 1<<width-1, uint64(base))
	case sizeOf[T]() == 4:
		unpack32AVX2(address(out), &src[0], groups, width, &layouts[width], 1<<width-1, uint64(base))
	default:
		unpack64AVX2(address(out), &src[0], groups, width, &layouts[width], 1<<width-1, uint64(base))
	}
	return 8 * groups
}

// maxSearch bounds one call of the kernel, during which the runtime cannot preempt.
const maxSearch = 1 << 20

func indexPairVector(text []byte, first, second byte, distance int, fold byte) (at int) {
	for enabled {
		n := min(len(text)-at-distance, maxSearch) &^ 31
		if n <= 0 {
			break
		}
		passed := indexPairAVX2(&text[at], n, distance, uint64(first), uint64(second), uint64(fold))
		if at += passed; passed < n {
			break
		}
	}
	return at
}

// halves is positions for four values of two lanes each.
var halves = func() (table [16][8]uint8) {
	for bits := range table {
		for i, at := range positions[bits][:4] {
			table[bits][2*i], table[bits][2*i+1] = 2*at, 2*at+1
		}
	}
	return table
}()

func compressVector(out, values []byte, width int, keep []uint64) (done, n int) {
	switch groups := len(values) / width / 8; {
	case !enabled || groups == 0:
	case width == 4:
		return 8 * groups, compress32AVX2(&out[0], &values[0], groups, address(keep), &positions[0])
	case width == 8:
		return 8 * groups, compress64AVX2(&out[0], &values[0], groups, address(keep), &halves[0])
	}
	return 0, 0
}
