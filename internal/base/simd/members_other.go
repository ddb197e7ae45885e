//go:build !amd64

package simd

const hasMemberKernels = false

func keepMembersVector[T Integer](_, _ []int32, _ []T, _ *Set) (done, n int) { return 0, 0 }
