package kernel

import (
	"unsafe"

	"skein/internal/exec/mem"
)

// This file accounts for the memory that a kernel needs besides its result, such as the keys of a sort.

// SmallBytes is the size up to which memory is not worth an estimate.
const SmallBytes = 64 << 10

// Reserve accounts for the growth of such memory. It stays charged until ReleaseWorking, or until the operator ends.
func (f *Frame) Reserve(bytes int) error {
	s := f.Scratch
	if s.quota == nil {
		return nil
	}
	if err := s.quota.values.Charge(s.quota.Budget, mem.Working, int64(bytes)); err != nil {
		return err
	}
	s.working += bytes
	return f.Interrupted()
}

// ReserveUpTo is Reserve for memory that each row needs anew, such as a compiled pattern. The largest size counts.
func (f *Frame) ReserveUpTo(bytes int) error {
	if bytes <= max(f.Scratch.working, SmallBytes) {
		return nil
	}
	return f.Reserve(bytes - f.Scratch.working)
}

// ReleaseWorking undoes all calls of Reserve. The caller has dropped the kernel.
func (s *Scratch) ReleaseWorking() {
	if s.quota != nil {
		s.quota.values.Release(s.quota.Budget, mem.Working, int64(s.working))
	}
	s.working = 0
}

// WithRoom returns s with capacity for n more elements. It reserves the memory before it allocates.
func WithRoom[T any](f *Frame, s []T, n int) ([]T, error) {
	if len(s)+n <= cap(s) {
		return s, nil
	}
	return enlarged(f, s, len(s)+n)
}

func enlarged[T any](f *Frame, s []T, need int) ([]T, error) {
	var element T
	capacity := max(need, cap(s)+cap(s)/4)
	if err := f.Reserve((capacity - cap(s)) * int(unsafe.Sizeof(element))); err != nil {
		return s, err
	}
	return append(make([]T, 0, capacity), s...), nil
}
