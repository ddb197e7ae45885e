package arrayfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

func init() { casts.Register(casts.Rule{Context: castContext, Make: makeCast}) }

func castContext(from, to arrow.DataType) casts.Context {
	switch {
	case coltype.IsNested(from) && to.ID() == arrow.STRING:
		return casts.Assignment
	case from.ID() == arrow.STRING && coltype.IsNested(to):
		return casts.Explicit
	}
	weakest := casts.Implicit
	if !coltype.PartsMatch(from, to, func(a, b arrow.DataType) bool {
		c := casts.Never
		switch {
		case coltype.IsNested(a) || coltype.IsNested(b):
			c = castContext(a, b)
		case casts.CanCast(a, b, false):
			c = casts.Implicit
		case casts.CanAssign(a, b):
			c = casts.Assignment
		case casts.CanCast(a, b, true):
			c = casts.Explicit
		}
		weakest = min(weakest, c)
		return true
	}) {
		return casts.Never
	}
	return weakest
}

// PrintedType returns the type through which an array or row is cast to and from text.
// The leaves or fields are text. Booleans stay, because they print as t and f.
func PrintedType(dt arrow.DataType) arrow.DataType { return textParts(dt, true) }

func textParts(dt arrow.DataType, keepBooleans bool) arrow.DataType {
	return coltype.MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType {
		switch {
		case dt.ID() == arrow.LIST && part.ID() == arrow.LIST:
			return textParts(part, keepBooleans)
		case keepBooleans && part.ID() == arrow.BOOL:
			return part
		}
		return catalog.Text
	})
}

func makeCast(from, to arrow.DataType) (kernel.Func, error) {
	switch {
	case to.ID() == arrow.STRING:
		parts, err := castStep(from, PrintedType(from))
		return chain(parts, &step{to: to, kernel: format}), err
	case from.ID() == arrow.STRING:
		parsed := textParts(to, false)
		parts, err := castStep(parsed, to)
		return chain(&step{to: parsed, kernel: new(parser).kernel}, parts), err
	}
	partners, ok := coltype.PairParts(from, to)
	if !ok {
		return nil, execerr.Internalf("the parts of %s do not pair with those of %s", from, to)
	}
	targets := coltype.Parts(to)
	steps := make([]*step, len(targets))
	for i, part := range coltype.Parts(from) {
		var err error
		steps[i], err = castStep(catalog.PhysicalType(part), catalog.PhysicalType(targets[partners[i]]))
		if err != nil {
			return nil, err
		}
	}
	return castParts(steps, partners), nil
}

// step is a strict kernel of one argument that runs inside another kernel.
type step struct {
	to      arrow.DataType
	kernel  kernel.Func // nil if the step changes nothing
	scratch kernel.Scratch
}

func castStep(from, to arrow.DataType) (s *step, err error) {
	s = &step{to: to}
	if !arrow.TypeEqual(from, to) {
		s.kernel, err = casts.Kernel(from, to)
	}
	return s, err
}

// run computes the rows in sel, of n, under the quota of the outer frame.
func (s *step) run(outer *kernel.Frame, v *columnar.Vector, n int, sel []int32) (*columnar.Vector, error) {
	if s.kernel == nil {
		return v, nil
	}
	if n == 0 || vec.AllNull(v) {
		return columnar.NewNull(s.to, n).Flatten()
	}
	s.scratch.ShareQuota(outer.Scratch)
	f := kernel.Frame{Args: []*columnar.Vector{v}, N: n, Sel: sel, Scratch: &s.scratch, Out: &columnar.Vector{Type: s.to, Len: n}}
	if !v.Const {
		f.Out.Valid = v.Valid
	}
	if err := f.HoldFixed(); err != nil {
		return nil, err
	}
	return f.Out, s.kernel(&f)
}

func chain(steps ...*step) kernel.Func {
	return func(f *kernel.Frame) (err error) {
		v := f.Args[0]
		for _, s := range steps {
			if v, err = s.run(f, v, f.N, f.Sel); err != nil {
				return err
			}
		}
		*f.Out = *v
		return nil
	}
}

// castParts casts each child as one vector. It first copies the selected rows, so that
// the values under other rows cannot raise errors. Child k moves to partners[k].
func castParts(steps []*step, partners []int) kernel.Func {
	return func(f *kernel.Frame) error {
		v, to := f.Args[0], f.Out.Type
		f.Out.Type = v.Type
		if err := f.Build(func(b *columnar.Builder, i int) error { return b.AppendRow(v, i) }); err != nil {
			return err
		}
		f.Out.Type = to
		children := make([]*columnar.Vector, len(steps))
		for k, child := range f.Out.Children {
			cast, err := steps[k].run(f, vec.Narrow(child), child.Len, nil)
			if err != nil {
				return err
			}
			children[partners[k]] = vec.Widen(cast)
		}
		f.Out.Children = children
		return nil
	}
}
