//go:build !amd64

package encoding

// unpackVector leaves the whole frame to the portable loops.
func unpackVector[T packable]([]T, []byte, int64, uint) int { return 0 }

// scaleVector leaves all values to the portable loop.
func scaleVector([]int64, scale) int { return 0 }
