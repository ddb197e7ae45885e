package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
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
		New:     func(in Input) (Accumulator, error) { return newReduceState(in, op), nil },
	}
}

// reduced is the state of one group.
type reduced struct {
	value int64
	seen  bool
}

// reduceState takes its memory and its window methods from fixedState. Its partial state is not opaque.
type reduceState struct {
	fixedState[reduced]
	op func(a, b int64) int64
}

func newReduceState(in Input, op func(a, b int64) int64) *reduceState {
	return &reduceState{op: op, fixedState: fixedState[reduced]{in: in, merge: func(s, other *reduced) {
		if !s.seen {
			*s = *other
		} else if other.seen {
			s.value = op(s.value, other.value)
		}
	}}}
}

func (s *reduceState) CanReturn(dt arrow.DataType) bool { return arrow.IsInteger(dt.ID()) }

func (s *reduceState) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.in.Columns[0]]
	width := columnar.Width(v.Type)
	if ids == nil && b.Sel == nil && v.Valid == nil && !v.Const && width == 8 && b.Len > 0 {
		values := columnar.Values[int64](v)[:b.Len]
		total := values[0]
		for _, x := range values[1:] {
			total = s.op(total, x)
		}
		s.other[0] = reduced{total, true}
		s.merge(&s.groups[0], &s.other[0])
		return nil
	}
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
