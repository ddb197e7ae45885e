package simd

import "unsafe"

func sumProductsVector[X, Y float32 | float64](sums *[4][4]float64, x *[4][]X, y *[4][]Y, n int) int {
	n &^= 3
	if !enabled || n == 0 {
		return 0
	}
	xs, ys := address(x[:]), address(y[:])
	switch wideX, wideY := unsafe.Sizeof(X(0)) == 8, unsafe.Sizeof(Y(0)) == 8; {
	case wideX && wideY:
		sumProducts64x64AVX2(sums, xs, ys, n)
	case wideX:
		sumProducts64x32AVX2(sums, xs, ys, n)
	case wideY:
		sumProducts32x64AVX2(sums, xs, ys, n)
	default:
		sumProducts32x32AVX2(sums, xs, ys, n)
	}
	return n
}
