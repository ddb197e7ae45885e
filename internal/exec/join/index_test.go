package join

import (
	"fmt"
	"math"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TestIntegerKeysOfEveryDensity has keys for an array, a ranked bitmap and a hash table, also at
// both ends of the type.
func TestIntegerKeysOfEveryDensity(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	for seed := range uint64(63) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := vectest.NewGenerator(seed)
			stride := []int64{1, 77, 1 << 30}[seed%3]
			low := []int64{-100 * stride, math.MinInt64, math.MaxInt64 - 199*stride}[seed/3%3]
			side := func(from, to int64) []*columnar.Batch {
				keys := vectest.Ints(catalog.BigInt, 120, func(int) int64 { return low + (from+g.Int64N(to-from))*stride + g.Int64N(8)/7*(stride/2) })
				keys.Valid = g.Validity(keys.Len)
				return []*columnar.Batch{{Len: keys.Len, Cols: []*columnar.Vector{keys}}}
			}
			kind := joinKinds[seed%uint64(len(joinKinds))]
			c := &joinCase{left: schema, right: schema, lb: side(-50, 250), rb: side(0, 199), residual: func(l, r vectest.Row) bool { return true }}
			c.op = &planner.HashJoin{Kind: kind, On: []planner.JoinKey{{NullSafe: g.IntN(2) == 0}}, Build: planner.BuildRight, Schema: exectest.JoinOutput(kind, schema, schema)}
			c.check(t, g, &operator.Env{Budget: mem.NewBudget("query", 0, nil)})
		})
	}
}
