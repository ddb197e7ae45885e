package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/i128"
	"skein/internal/exec/mem"
)

func init() {
	integer := Param{Accepts: func(dt arrow.DataType) bool { return arrow.IsInteger(dt.ID()) }, Untyped: catalog.BigInt}
	register(reduction("bit_and", integer, firstArg, func(a, b int64) int64 { return a & b }))
	register(reduction("bit_or", integer, firstArg, func(a, b int64) int64 { return a | b }))
	register(reduction("bit_xor", integer, firstArg, func(a, b int64) int64 { return a ^ b }))
	register(reduction("count_if", booleanParam, always(catalog.BigInt), func(a, b int64) int64 { return a + b }, "countif"))
}

// reduction describes a function that folds integers or booleans with an associative
// operation. Its partial state is its result.
func reduction(name string, param Param, result TypeRule, op func(a, b int64) int64, aliases ...string) Func {
	return Func{
		Name:    name,
		Aliases: aliases,
		Params:  []Param{param},
		Result:  result,
		State:   []StateColumn{{Type: result, Nullable: true}},
		New:     func(in Input) (Accumulator, error) { return &reduceState{in: in, op: op}, nil },
	}
}

type reduceState struct {
	in     Input
	op     func(a, b int64) int64
	groups []struct {
		value int64
		seen  bool
	}
}

func (s *reduceState) Reserve(n int) error { return mem.Extend(s.in.Account, &s.groups, n) }

func (s *reduceState) Free() { s.groups = mem.Free(s.in.Account, s.groups) }

func (s *reduceState) CanReturn(dt arrow.DataType) bool { return arrow.IsInteger(dt.ID()) }

func (s *reduceState) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.in.Columns[0]]
	width := columnar.Width(v.Type)
	forEachValue(v, b, ids, func(row int, id int32) {
		g, x := &s.groups[id], int64(integerAt(v.Data, width, row).Lo)
		if g.seen {
			x = s.op(g.value, x)
		}
		g.value, g.seen = x, true
	})
	return nil
}

func (s *reduceState) EmitState(lo, hi int, out []*columnar.Vector) {
	ResetVector(out[0])
	for _, g := range s.groups[lo:hi] {
		if g.seen {
			appendInteger(out[0], i128.From64(g.value))
		} else {
			appendNull(out[0])
		}
	}
}

func (s *reduceState) EmitResult(lo, hi int, out *columnar.Vector) error {
	s.EmitState(lo, hi, []*columnar.Vector{out})
	return nil
}
