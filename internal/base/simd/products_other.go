//go:build !amd64

package simd

func sumProductsVector[X, Y float32 | float64](*[4][4]float64, *[4][]X, *[4][]Y, int) int { return 0 }
