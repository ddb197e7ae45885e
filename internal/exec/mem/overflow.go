package mem

import (
	"os"
	"reflect"
	"unsafe"
)

// overflow lets an account exceed its budget. Slices that do not fit are placed in memory-mapped files, which the
// operating system pages in and out. It serves data that needs random access and cannot be partitioned: one window
// partition, the rows of one join key, or the build side of a join without keys. The bytes count against the fragment's
// spill limit. It is used by one goroutine at a time.
type overflow struct {
	space    *SpillSpace
	operator string
	regions  map[unsafe.Pointer][]byte // by address
}

// minRegion is the least that is mapped; smaller slices are few and stay on the
// heap, counted.
const minRegion = 64 << 10

// NewOverflowAccount opens an account for which Grow uses mapped files in space once the
// budget is exhausted. With a nil space it is an ordinary account.
func NewOverflowAccount(b *Budget, operator string, space *SpillSpace) *Account {
	a := b.Account(operator)
	if space != nil {
		a.overflow = &overflow{space: space, operator: operator, regions: map[unsafe.Pointer][]byte{}}
	}
	return a
}

// CanOverflow reports whether the account can use mapped files.
func CanOverflow(a *Account) bool { return a.overflow != nil }

// takes reports whether a slice of size bytes with elements of type t may overflow after a reservation failed with err.
// Elements with pointers must stay on the Go heap, so they are not mapped.
func (o *overflow) takes(err error, size int64, t reflect.Type) bool {
	return o != nil && IsOutOfMemory(err) && (size < minRegion || !hasPointers(t))
}

func hasPointers(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Bool, reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Uint, reflect.Uint8,
		reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr, reflect.Float32, reflect.Float64:
		return false
	case reflect.Array:
		return hasPointers(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if hasPointers(t.Field(i).Type) {
				return true
			}
		}
		return false
	}
	return true
}

func (o *overflow) holds(at unsafe.Pointer) bool {
	if o == nil || at == nil {
		return false
	}
	_, ok := o.regions[at]
	return ok
}

// free unmaps the region at an address, if there is one.
func (o *overflow) free(at unsafe.Pointer) bool {
	if !o.holds(at) {
		return false
	}
	o.space.unmap(o.regions[at])
	delete(o.regions, at)
	return true
}

func (o *overflow) close() {
	if o == nil {
		return
	}
	for _, region := range o.regions {
		o.space.unmap(region)
	}
	clear(o.regions)
}

// growMapped moves s to a mapped region for capacity elements, and releases its old memory.
func growMapped[T any](acct *Account, s []T, capacity int) ([]T, error) {
	var zero T
	size := int(unsafe.Sizeof(zero))
	if capacity*size < minRegion {
		Charge(acct, int64(capacity-cap(s))*int64(size))
		return withRoom(acct, s, capacity)
	}
	region, err := acct.overflow.space.mapFile(acct.overflow.operator, capacity*size)
	if err != nil {
		return s, err
	}
	at := unsafe.Pointer(unsafe.SliceData(region))
	acct.overflow.regions[at] = region
	grown := unsafe.Slice((*T)(at), len(region)/size)[:len(s)]
	if err := InChunks(acct, s, func(from int, piece []T) { copy(grown[from:], piece) }); err != nil {
		acct.overflow.free(at)
		return s, err
	}
	Free(acct, s)
	return grown, nil
}

// mapFile maps a new file of at least size bytes. It preallocates the disk space, so that a full disk is an error here
// instead of a memory fault later.
func (s *SpillSpace) mapFile(operator string, size int) ([]byte, error) {
	page := os.Getpagesize()
	size = (size + page - 1) / page * page
	if err := s.Reserve(operator, size); err != nil {
		return nil, err
	}
	region, err := s.mapBytes(operator, size)
	if err != nil {
		s.Release(int64(size))
	}
	return region, err
}

func (s *SpillSpace) mapBytes(operator string, size int) (region []byte, err error) {
	file, err := s.CreateTemp(operator)
	if err != nil {
		return nil, err
	}
	defer func() {
		if e := file.Close(); err == nil && e != nil {
			err = SpillError(operator, e)
		}
	}()
	zeros := make([]byte, min(size, 1<<20))
	for at := 0; at < size; at += len(zeros) {
		if err := s.budget.canceled(); err != nil {
			return nil, err
		}
		if _, err := file.Write(zeros[:min(len(zeros), size-at)]); err != nil {
			return nil, SpillError(operator, err)
		}
	}
	if region, err = mapMemory(file, size); err != nil {
		return nil, SpillError(operator, err)
	}
	return region, nil
}

func (s *SpillSpace) unmap(region []byte) {
	s.Release(int64(len(region)))
	unmapMemory(region)
}
