package simd

// Narrow sets each element of out to the low bits of the value at its position.
func Narrow[T Integer](out []T, values []int64) {
	out = out[:len(values)]
	done := narrowVector(address(out), sizeOf[T](), values)
	for i, value := range values[done:] {
		out[done+i] = T(value)
	}
}
