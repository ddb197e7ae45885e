package listfn

import (
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar"
)

// These aggregates have states of a small, fixed size, so one per row of a batch needs no budget.
func init() {
	for _, name := range []string{"sum", "avg", "bool_and", "bool_or", "bit_and", "bit_or", "bit_xor", "stddev_samp", "stddev_pop", "var_samp", "var_pop"} {
		fn := aggregate.Get(name)
		result := scalar.ResultRule{Name: "any", Of: func(args []arrow.DataType) (arrow.DataType, error) {
			return fn.Result([]arrow.DataType{elementType(args[0])}), nil
		}}
		scalar.Register(&scalar.Function{Name: "list_" + name, MayBeNull: true, Doc: "The aggregate " + name + " of the elements.",
			Overloads: []scalar.Overload{converting(argumentOf(fn.Params[0]), form(result, accumulating(fn), list))}})
	}
}

func argumentOf(p aggregate.Param) func(arrow.DataType) arrow.DataType {
	return func(dt arrow.DataType) arrow.DataType {
		switch {
		case dt.ID() == arrow.NULL:
			return cmp.Or(p.Type, p.Untyped)
		case !p.Accepts(dt):
			return nil
		case p.Convert != nil:
			return p.Convert(dt)
		}
		return cmp.Or(p.Type, dt)
	}
}

// accumulation runs an aggregate with one group per row.
type accumulation struct {
	aggregate.Accumulator
	chunk   *columnar.Builder
	groups  []int32 // of the rows of chunk
	results columnar.Vector
}

func accumulating(fn *aggregate.Func) maker {
	return func(site *kernel.CallSite) (_ kernel.Func, err error) {
		dt := catalog.PhysicalType(elementType(site.Args[0]))
		a := &accumulation{results: columnar.Vector{Type: site.Result}}
		a.chunk, err = columnar.NewBuilder(dt)
		if err != nil {
			return nil, err
		}
		account := mem.NewBudget(site.Name, math.MaxInt64, nil).Account(site.Name)
		a.Accumulator, err = fn.New(aggregate.Input{Columns: []int{0}, Types: []arrow.DataType{dt}, Account: account})
		return a.run, err
	}
}

func (a *accumulation) run(f *kernel.Frame) error {
	defer a.Free()
	if err := a.Reserve(f.N); err != nil {
		return err
	}
	chunkElements := threshold.BatchRows.Int()
	err := f.Each(func(i int) (err error) {
		for at, to := f.Args[0].Elements(i); at < to && err == nil; at++ {
			err = a.chunk.AppendRow(f.Args[0].Children[0], at)
			a.groups = append(a.groups, int32(i))
			if len(a.groups) == chunkElements {
				err = cmp.Or(err, a.flush(), f.Interrupted())
			}
		}
		return err
	})
	if err = cmp.Or(err, a.flush(), a.EmitResult(0, f.N, &a.results)); err != nil {
		return err
	}
	return f.Build(func(b *columnar.Builder, i int) error { return b.AppendRow(&a.results, i) })
}

func (a *accumulation) flush() (err error) {
	if n := a.chunk.Len(); n > 0 {
		err = a.Update(&columnar.Batch{Len: n, Cols: []*columnar.Vector{a.chunk.Vector()}}, a.groups)
	}
	a.chunk.Reset()
	a.groups = a.groups[:0]
	return err
}
