package join

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
)

// keyRows returns rows of BIGINT keys, in which a negative value stands for NULL.
func keyRows(schema *arrow.Schema, n int, value func(row, key int) int64) []operator.Operator {
	source := &exectest.Source{Output: schema}
	for lo := 0; lo < n; lo += columnar.BatchRows {
		b := &columnar.Batch{Len: min(columnar.BatchRows, n-lo)}
		for key := range schema.NumFields() {
			v := vectest.Ints(catalog.BigInt, b.Len, func(i int) int64 { return value(lo+i, key) })
			for i := range b.Len {
				if value(lo+i, key) < 0 {
					vec.SetNull(v, i)
				}
			}
			b.Cols = append(b.Cols, v)
		}
		source.Batches = append(source.Batches, b)
	}
	return []operator.Operator{source}
}

// checkNullMarks counts the NULL marks of a join on all keys, with either side stored and little memory.
func checkNullMarks(t *testing.T, keys, rows int, left, right func(row, key int) int64, want int) {
	schema := vectest.Schema(slices.Repeat([]arrow.DataType{catalog.BigInt}, keys)...)
	for _, build := range []planner.BuildSide{planner.BuildLeft, planner.BuildRight} {
		op := &planner.HashJoin{Kind: planner.MarkJoin, Build: build, Schema: exectest.JoinOutput(planner.MarkJoin, schema, schema)}
		for k := range keys {
			op.On = append(op.On, planner.JoinKey{Left: k, Right: k})
		}
		env := (&operator.Env{Budget: mem.NewBudget("query", 512<<10, nil), SpillDir: t.TempDir(), MaxSpill: 256 << 20}).Shared()
		join, got := vectest.Must(New(op, keyRows(schema, rows, left), keyRows(schema, rows, right), nil, env))[0], 0
		for b := vectest.Must(join.Next(t.Context())); b != nil; b = vectest.Must(join.Next(t.Context())) {
			for _, row := range vec.Rows(b.Sel, b.Rows()) {
				if b.Cols[keys].IsNull(int(row)) {
					got++
				}
			}
		}
		if err := join.Close(); err != nil || got != want {
			t.Errorf("build %s: %d NULL marks instead of %d, error %v", build, got, want, err)
		}
		vectest.MustBeEmpty(t, env.Budget)
	}
}

// TestNullKeysOfManyRows has 10^10 pairs, half of them with a NULL.
func TestNullKeysOfManyRows(t *testing.T) {
	const rows = 100_000
	for name, distinct := range map[string]int{"unique": rows, "repeated": 4} {
		t.Run(name, func(t *testing.T) {
			left := func(row, _ int) int64 { return int64(row % distinct) }
			right := func(row, key int) int64 { // each even row is NULL in one key, and the odd ones match nothing
				switch {
				case row%2 == 1:
					return rows
				case row%4/2 == key:
					return -1
				}
				return left(row, key)
			}
			checkNullMarks(t, 2, rows, left, right, rows/2)
		})
	}
}

// TestNullKeysOfManyPatterns exceeds maxIndexesPerRow, and the bits of a pattern.
func TestNullKeysOfManyPatterns(t *testing.T) {
	testtier.Sequential(t)
	for _, keys := range []int{9, 70} {
		t.Run(fmt.Sprint(keys), func(t *testing.T) {
			left := func(row, key int) int64 { // only the first key is never NULL
				if key > 0 && (row+1)>>(key%9)&1 == 1 {
					return -1
				}
				return int64(row)
			}
			right := func(row, key int) int64 {
				if key == keys-1 {
					return -1
				}
				return int64(2 * row)
			}
			checkNullMarks(t, keys, 512, left, right, 256)
			checkNullMarks(t, keys, 512, right, left, 256)
		})
	}
}

// A null-safe key is all that remains beside a strict key that is NULL. Its NULLs are equal, whatever bytes they cover.
func TestNullSafeKeyBesideANullKey(t *testing.T) {
	const rows = 1000
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	for _, build := range []planner.BuildSide{planner.BuildLeft, planner.BuildRight} {
		op := &planner.HashJoin{Kind: planner.MarkJoin, Build: build, Schema: exectest.JoinOutput(planner.MarkJoin, schema, schema),
			On: []planner.JoinKey{{Left: 0, Right: 0}, {Left: 1, Right: 1, NullSafe: true}}}
		left := keyRows(schema, rows, func(int, int) int64 { return -1 })
		right := keyRows(schema, rows, func(int, int) int64 { return -2 })
		parts := vectest.Must(New(op, left, right, nil, &operator.Env{Budget: mem.NewBudget("query", 0, nil)}))
		got := exectest.Drain(t, operator.NewUnion(parts))
		if nulls := slices.DeleteFunc(got, func(r vectest.Row) bool { return r[2] != nil }); len(nulls) != rows {
			t.Errorf("build %s: %d NULL marks instead of %d", build, len(nulls), rows)
		}
	}
}
