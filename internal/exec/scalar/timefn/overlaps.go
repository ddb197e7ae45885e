package timefn

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
)

func init() {
	f := &scalar.Function{Name: "overlaps", NonStrict: true,
		Doc: "(a, b) OVERLAPS (c, d): whether two periods share an instant. A period excludes its end, which may be given as an interval."}
	for _, k := range []scalar.Kind{scalar.Timestamp, scalar.TimestampTZ, scalar.Time, scalar.TimeTZ} {
		f.Overloads = append(f.Overloads, form(catalog.Boolean, scalar.Plain(perRow(overlaps)), k, k, k, k))
	}
	scalar.Register(f)
}

// period is a range of time of which some bounds are known. A single bound is its start.
type period struct {
	start, end int64
	bounds     int
}

func periodAt(a, b *columnar.Vector, i int) period {
	switch {
	case a.IsNull(i) && b.IsNull(i):
		return period{}
	case a.IsNull(i):
		return period{start: boundAt(b, i), bounds: 1}
	case b.IsNull(i):
		return period{start: boundAt(a, i), bounds: 1}
	}
	x, y := boundAt(a, i), boundAt(b, i)
	return period{min(x, y), max(x, y), 2}
}

// boundAt returns a number in the order of the values.
func boundAt(v *columnar.Vector, i int) int64 {
	if v.Type == coltype.TimeTZ {
		return timeTZAt(v, i).Rank()
	}
	return kernel.At[int64](v, i)
}

// overlaps relies on the binder to give all arguments one resolution.
func overlaps(f *kernel.Frame, i int) (byte, error) {
	first, second := periodAt(f.Args[0], f.Args[1], i), periodAt(f.Args[2], f.Args[3], i)
	if second.start < first.start {
		first, second = second, first
	}
	inside := first.bounds == 2 && second.bounds > 0 && first.start < second.start && second.start < first.end
	if !inside && first.bounds+second.bounds < 4 {
		columnar.ClearBit(f.WritableValid(), i)
	}
	return kernel.BoolToByte(inside || first.start == second.start), nil
}
