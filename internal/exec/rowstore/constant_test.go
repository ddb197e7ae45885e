package rowstore

import (
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
)

// TestConstantColumn appends every sequence of three vectors. The budget refuses the first
// attempt to store a value for each row.
func TestConstantColumn(t *testing.T) {
	const n = 1001
	constant := func(x int64) *columnar.Vector {
		return columnar.NewConst(catalog.BigInt, columnar.Bytes([]int64{x}), n)
	}
	vectors := []*columnar.Vector{constant(0), constant(7), columnar.NewNull(catalog.BigInt, n), vectest.Ints(catalog.BigInt, n, func(i int) int64 { return int64(i) })}
	budget := mem.NewBudget("query", 1<<20, nil)
	acct := budget.Account("rows")
	defer acct.Close()
	store := vectest.Must(New(vectest.Schema(catalog.BigInt), acct))
	store.Cols[0].KeepConstant()
	out := &columnar.Batch{Cols: []*columnar.Vector{{}}}
	for choice := range 64 {
		var want []vectest.Row
		same, other := choice%4 < 3, budget.Account("other")
		if err := other.Reserve(1<<20 - 4<<10); err != nil {
			t.Fatal(err)
		}
		for _, at := range []int{choice % 4, choice / 4 % 4, choice / 16} {
			same = same && at == choice%4
			keep := func() error { return store.Append(vectors[at:at+1], nil, n) }
			err := keep()
			if mem.IsOutOfMemory(err) && !same {
				store.Truncate(len(want))
				other.Close()
				err = keep()
			}
			if err != nil || store.Cols[0].IsConstant() != same {
				t.Fatalf("choice %d: error %v, constant: %t", choice, err, !same)
			}
			want = append(want, vectest.RowsOf(&columnar.Batch{Cols: vectors[at : at+1], Len: n})...)
			out.Len = len(want)
			store.Gather(vec.Rows(nil, out.Len), out.Cols)
			vectest.EqualTexts(t, vectest.ExactTexts(vectest.RowsOf(out)), vectest.ExactTexts(want))
		}
		store.Free()
		other.Close()
	}
}
