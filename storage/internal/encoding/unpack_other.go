//go:build !amd64

package encoding

// unpackVector leaves the whole frame to the portable loops.
func unpackVector[T packable]([]T, []byte, int64, uint) int { return 0 }
