//go:build !amd64

package simd

func narrowVector(_ *byte, _ int, _ []int64) (done int) { return 0 }
