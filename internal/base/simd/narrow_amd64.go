package simd

// narrowStep is the values in one step of the kernels.
const narrowStep = 8

//go:noescape
func narrow32AVX2(out *byte, values *int64, steps int)

//go:noescape
func narrow16AVX2(out *byte, values *int64, steps int)

// narrowVector is Narrow for a prefix of the values, whose length it returns. size is the bytes of an element of out.
func narrowVector(out *byte, size int, values []int64) (done int) {
	switch steps := len(values) / narrowStep; {
	case !enabled || steps == 0:
		return 0
	case size == 4:
		narrow32AVX2(out, &values[0], steps)
	case size == 2:
		narrow16AVX2(out, &values[0], steps)
	default:
		return 0
	}
	return len(values) / narrowStep * narrowStep
}
