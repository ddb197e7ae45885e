//go:build !amd64

package floats

// No kernel is called while enabled is false.
var (
	enabled = false

	addAVX512, subtractAVX512, multiplyAVX512, divideAVX512             binaryKernel
	sqrtAVX512, roundToEvenAVX512, floorAVX512, ceilAVX512, truncAVX512 unaryKernel

	logAVX512 func(out, a *float64, n int, table *float64, scale, scaleLow float64) int
)
