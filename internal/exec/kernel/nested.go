package kernel

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Build builds a result of any type, lists and structs included. For each row that Each
// visits, write appends one value to b, or none for NULL. The result counts against the
// text quota. A kernel whose values can be much larger than its arguments also calls
// Fits while it writes.
func (f *Frame) Build(write func(b *columnar.Builder, i int) error) error {
	b, err := f.startBuilding(f.Out.Type)
	if err != nil {
		return err
	}
	err = f.Each(func(i int) error {
		for b.Len() < i {
			b.AppendNull()
		}
		if err := write(b, i); err != nil {
			return err
		}
		return f.Fits(0)
	})
	if err != nil {
		return err
	}
	for b.Len() < f.N {
		b.AppendNull()
	}
	*f.Out = *b.Vector()
	return f.finishBuilding()
}

func (f *Frame) startBuilding(dt arrow.DataType) (_ *columnar.Builder, err error) {
	if f.Scratch.builder == nil {
		f.Scratch.builder, err = columnar.NewBuilder(dt)
		if err != nil {
			return nil, err
		}
	}
	f.Scratch.builder.Reset()
	f.room = f.textRoom()
	return f.Scratch.builder, nil
}

func (f *Frame) finishBuilding() error {
	size := f.Scratch.builder.Size()
	if f.Scratch.quota != nil && f.N > 1 {
		f.Scratch.quota.used += size
	}
	return f.Scratch.hold(size)
}

// MapElements builds lists that are as long as those of the first argument. compute passes the new elements of all rows
// to add, in order, a vector at a time.
func (f *Frame) MapElements(compute func(add func(*columnar.Vector) error) error) error {
	b, err := f.startBuilding(f.Out.Type.(*arrow.ListType).Elem())
	if err != nil {
		return err
	}
	err = compute(func(v *columnar.Vector) error {
		if err := f.Fits(vec.CopiedBytes(v, 0, v.Len)); err != nil {
			return err
		}
		return b.AppendRange(v, 0, v.Len)
	})
	if err != nil {
		return err
	}
	offsets := Sized(f.Scratch.offsets, f.N+1)
	clear(offsets)
	for _, row := range f.Rows() {
		from, to := f.Args[0].Elements(int(row))
		offsets[row+1] = int32(to - from)
	}
	for i := range f.N {
		offsets[i+1] += offsets[i]
	}
	f.Scratch.offsets = offsets
	f.Out.Offsets, f.Out.Children = offsets, []*columnar.Vector{b.Vector()}
	return f.finishBuilding()
}

// List is Build for a list result: write appends the elements of row i.
func (f *Frame) List(write func(elements *columnar.Builder, i int) error) error {
	return f.Build(func(b *columnar.Builder, i int) error {
		err := write(b.Child(0), i)
		b.EndValue()
		return err
	})
}

// Fits fails if the result of Build has no room for more bytes. As the result grows, it
// also charges the memory and checks for cancellation.
func (f *Frame) Fits(more int) error {
	const checkEvery = 64 << 10
	switch size := f.Scratch.builder.Size() + more; {
	case size > f.room:
		return f.noRoomForNested()
	case size > f.Scratch.held+checkEvery:
		return cmp.Or(f.Interrupted(), f.Scratch.hold(size))
	}
	return nil
}

// AppendRow appends a row of v to b, a part of the result of Build, if that has room for it.
func (f *Frame) AppendRow(b *columnar.Builder, v *columnar.Vector, row int) error {
	if v.Offsets != nil || v.Dict != nil || v.Children != nil {
		if err := f.Fits(vec.CopiedBytes(v, row, row+1)); err != nil {
			return err
		}
	}
	return b.AppendRow(v, row)
}

// HoldFixed accounts for a result of fixed width. A kernel that runs on the elements of lists may have any number of rows.
func (f *Frame) HoldFixed() error {
	size := f.N * cmp.Or(columnar.Width(f.Out.Type), 4) // or the offsets of a text
	f.room = f.textRoom()
	if size > f.room {
		return f.noRoomForNested()
	}
	return f.Scratch.hold(size)
}

// noRoomForNested is noRoom for a list or a struct.
func (f *Frame) noRoomForNested() error {
	if f.divisible() {
		return errOverQuota
	}
	return mem.ValueTooLarge("a computed array or row", f.room)
}

// ShareQuota makes the buffers of a kernel count against the quota of the kernel that runs it.
func (s *Scratch) ShareQuota(outer *Scratch) {
	if s.quota != outer.quota {
		s.SetQuota(outer.quota)
	}
}

// keyComparer compares values by their key encoding.
func keyComparer(op Comparison) Comparer {
	order := vec.KeyOrder()
	return &orderComparer{op: op, order: func(f *Frame) func(int) int {
		return func(i int) int { return order(f.Args[0], i, f.Args[1], i) }
	}}
}

// keyMember tests membership by the key encoding.
func keyMember(list []*columnar.Vector) Func {
	set := make(map[string]bool, len(list))
	for _, v := range list {
		set[string(vec.AppendKey(nil, v, 0))] = true
	}
	var key []byte
	return func(f *Frame) error {
		out := FixedOut[byte](f)
		return f.Each(func(i int) error {
			key = vec.AppendKey(key[:0], f.Args[0], i)
			out[i] = BoolToByte(set[string(key)])
			return nil
		})
	}
}
