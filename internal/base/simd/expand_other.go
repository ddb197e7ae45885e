//go:build !amd64

package simd

func expandRunsVector(_, _, _ []int64) (done, at int) { return 0, 0 }

func (s *Symbols) expandVector(_, _ []byte, _ []int32) (done, size int) { return 0, 0 }

func (s *Symbols) expandTextVector(_, _ []byte) (done, size int) { return 0, 0 }
