package aggregate

import (
	"unsafe"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// sliceState holds one slice per group, and accounts for their memory. A nil slice is an
// empty group. Accumulators whose states vary in size embed it.
type sliceState[T any] struct {
	acct    *mem.Account
	vals    [][]T
	held    int64 // capacity of the slices, in bytes
	charged int64 // the part of held that is charged to acct
}

// Reserve fails when the slices have overdrawn the budget, so that the operator spills.
func (s *sliceState[T]) Reserve(n int) error {
	if n > 1 && s.held > vec.BatchBytes {
		if err := checkOverdraft(s.acct); err != nil {
			return err
		}
	}
	return mem.Extend(s.acct, &s.vals, n)
}

// checkOverdraft fails if the budget is full, unless the account overflows to files.
func checkOverdraft(acct *mem.Account) error {
	if mem.CanOverflow(acct) {
		return nil
	}
	err := acct.Reserve(1)
	if err == nil {
		acct.Release(1)
	}
	return err
}

// set replaces the slice of a group.
func (s *sliceState[T]) set(id int32, value []T) {
	var element T
	s.held += int64(cap(value)-cap(s.vals[id])) * int64(unsafe.Sizeof(element))
	s.vals[id] = value
}

// charge accounts for an Update's allocations afterwards, even if the budget is full. The next reservation then fails.
func (s *sliceState[T]) charge() {
	if s.held > s.charged {
		mem.Charge(s.acct, s.held-s.charged)
		s.charged = s.held
	}
}

func (s *sliceState[T]) BatchEnd(lo, hi int) (int, error) {
	size, most := 0, threshold.BatchBytes.Int()
	for g := lo; g < hi; g++ {
		if size += len(columnar.Bytes(s.vals[g])); size > most && g > lo {
			return g, nil
		}
	}
	return hi, nil
}

func (s *sliceState[T]) Free() {
	s.vals = mem.Free(s.acct, s.vals)
	s.acct.Release(s.charged)
	s.held, s.charged = 0, 0
}

// EmitState writes the memory image of each slice.
func (s *sliceState[T]) EmitState(lo, hi int, out []*columnar.Vector) {
	ResetVector(out[0])
	for _, value := range s.vals[lo:hi] {
		if value == nil {
			appendNull(out[0])
		} else {
			appendBytes(out[0], columnar.Bytes(value))
		}
	}
}
