//go:build !amd64

package simd

func validUTF8Vector([]byte) (valid, ok bool) { return false, false }
