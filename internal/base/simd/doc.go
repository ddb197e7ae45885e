// Package simd has loops that use AVX2 or AVX-512 where the processor has it.
//
// Each function runs the vector kernel over as many whole groups of values as it can,
// and a portable loop over the rest. Without AVX2 the portable loop does all the work.
// The programs in gen write the assembly files that are marked as generated.
package simd

//go:generate go run -C gen . -out ../kernels_amd64.s -stubs ../kernels_amd64.go -pkg simd
