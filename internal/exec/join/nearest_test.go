package join

import (
	"context"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

// firstMatches is a nearest join of rows that each have a key, a value and a further sort key.
func firstMatches(op *planner.HashJoin, left, right []vectest.Row, accepts func(order int) bool) (out []vectest.Row) {
	right = slices.SortedFunc(slices.Values(right), exectest.CompareRows(op.Nearest))
	for _, l := range left {
		at := slices.IndexFunc(right, func(r vectest.Row) bool {
			for _, k := range op.On {
				if l[0] == nil && !k.NullSafe || exectest.CompareByKey(l[0], r[0], planner.SortKey{}) != 0 {
					return false
				}
			}
			return l[1] != nil && r[1] != nil && accepts(vectest.CompareCells(r[1], l[1]))
		})
		if at >= 0 {
			out = append(out, slices.Concat(l, right[at]))
		} else if op.Kind == planner.LeftJoin {
			out = append(out, slices.Concat(l, make(vectest.Row, len(l))))
		}
	}
	return out
}

func TestNearestJoinFindsTheFirstMatch(t *testing.T) {
	comparisons := map[string]func(int) bool{
		"<": func(c int) bool { return c < 0 }, "<=": func(c int) bool { return c <= 0 }, ">": func(c int) bool { return c > 0 }, ">=": func(c int) bool { return c >= 0 },
	}
	words := slices.DeleteFunc(slices.Clone(vectest.KeyTypes), func(dt arrow.DataType) bool { return !vec.ExactPrefixes(dt) })
	spills := 0
	for seed := range 240 {
		g := vectest.NewGenerator(uint64(seed))
		schema := vectest.Schema([]arrow.DataType{catalog.Boolean, catalog.Integer, catalog.Text}[seed%3], words[g.IntN(len(words))], words[g.IntN(len(words))], catalog.Text)
		pair, function := exectest.JoinSchema(schema, schema), []string{"<", "<=", ">", ">="}[g.IntN(4)]
		op := &planner.HashJoin{
			Kind: []planner.JoinKind{planner.InnerJoin, planner.LeftJoin}[g.IntN(2)], Build: []planner.BuildSide{planner.BuildLeft, planner.BuildRight}[g.IntN(2)],
			Residual: predicate(function, exectest.Column(pair, 5), exectest.Column(pair, 1)),
			Nearest:  []planner.SortKey{{Column: 1, Descending: function[0] == '<'}, {Column: 2, Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0}}[:1+g.IntN(2)],
		}
		if op.Schema = exectest.JoinOutput(op.Kind, schema, schema); g.IntN(4) > 0 {
			op.On = []planner.JoinKey{{NullSafe: g.IntN(2) == 0}}
		}
		env, rows, restore := &operator.Env{Budget: mem.NewBudget("query", 0, nil), Parallelism: 2}, []int{0, 3, 100}, func() {}
		if seed%8 == 0 {
			env, rows = (&operator.Env{Budget: mem.NewBudget("query", 24<<10, nil), SpillDir: t.TempDir(), MaxSpill: 64 << 20}).Shared(), []int{600}
		} else if seed%2 == 0 {
			restore = threshold.Shrink()
		}
		left, right := g.Batches(schema, rows[g.IntN(len(rows))]), g.Batches(schema, rows[len(rows)-1]*min(1, g.IntN(12)))
		parts := vectest.Must(New(op, exectest.Distribute(g, schema, left, 2, nil), exectest.Distribute(g, schema, right, 2, nil), nil, env))
		got, err := exectest.DrainCtx(context.Background(), operator.NewUnion(parts))
		restore()
		vectest.MustBeEmpty(t, env.Budget)
		if seed%8 == 0 && sqlstate.CodeOf(err) == sqlstate.OutOfMemory {
			continue
		}
		if parts[0].(*joinOp).build.spill != nil {
			spills++
		}
		// Rows that are equal in the order may replace each other, so only their keys are compared.
		stored := vectest.RowsOf(right...)
		want := firstMatches(op, vectest.RowsOf(left...), stored, comparisons[function])
		known := vectest.SortedTexts(append(stored, make(vectest.Row, 4)))
		for _, row := range got {
			if _, found := slices.BinarySearch(known, vectest.SortedTexts([]vectest.Row{row[4:]})[0]); !found {
				t.Fatalf("seed %d: %v is no right row", seed, row[4:])
			}
		}
		for _, rows := range [][]vectest.Row{got, want} {
			for i, row := range rows {
				rows[i] = slices.Concat(row[:4], row[5:5+len(op.Nearest)])
			}
		}
		if err != nil || !slices.Equal(vectest.SortedTexts(got), vectest.SortedTexts(want)) {
			t.Fatalf("seed %d, %s join of %s, build %s: %d rows and %v, want %d rows", seed, op.Kind, schema, op.Build, len(got), err, len(want))
		}
	}
	if spills == 0 {
		t.Error("no join has spilled")
	}
}

func TestMalformedNearestJoins(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.Text)
	pair := exectest.JoinSchema(schema, schema)
	less := predicate("<", exectest.Column(pair, 2), exectest.Column(pair, 0))
	for name, op := range map[string]*planner.HashJoin{
		"semi join":     {Kind: planner.SemiJoin, Residual: less, Nearest: []planner.SortKey{{Descending: true}}},
		"wrong order":   {Kind: planner.FullJoin, Residual: less, Nearest: []planner.SortKey{{}}},
		"no inequality": {Kind: planner.LeftJoin, Nearest: []planner.SortKey{{}}},
		"text key":      {Kind: planner.LeftJoin, Residual: less, Nearest: []planner.SortKey{{}, {Column: 1}}},
		"no such key":   {Kind: planner.LeftJoin, Residual: less, Nearest: []planner.SortKey{{Column: 2}}},
	} {
		op.Build, op.Schema = planner.BuildRight, exectest.JoinOutput(op.Kind, schema, schema)
		if _, err := newJoinSpec(op, schema, schema); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
