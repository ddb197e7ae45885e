package join

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

var joinKinds = []planner.JoinKind{planner.InnerJoin, planner.LeftJoin, planner.RightJoin, planner.FullJoin,
	planner.SemiJoin, planner.AntiJoin, planner.MarkJoin}

// keyEquality is true, false or nil for the keys of one class.
func keyEquality(l, r vectest.Row, on []planner.JoinKey, nullSafe bool) any {
	var result any = true
	for _, k := range on {
		if k.NullSafe != nullSafe {
			continue
		}
		a, b := l[k.Left], r[k.Right]
		switch {
		case a == nil && b == nil && nullSafe:
		case a == nil || b == nil:
			if nullSafe {
				return false
			}
			if result == true {
				result = nil
			}
		case vectest.CompareCells(a, b) != 0:
			return false
		}
	}
	return result
}

// naiveJoinKind is any join by nested loops. residual is over the two rows.
func naiveJoinKind(kind planner.JoinKind, left, right []vectest.Row, lw, rw int, on []planner.JoinKey, residual func(l, r vectest.Row) bool) []vectest.Row {
	var out []vectest.Row
	rightHit := make([]bool, len(right))
	for _, l := range left {
		hit, unknown := false, false
		for i, r := range right {
			if keyEquality(l, r, on, true) != true || !residual(l, r) {
				continue
			}
			switch keyEquality(l, r, on, false) {
			case nil:
				unknown = true
			case true:
				hit, rightHit[i] = true, true
				switch kind {
				case planner.SemiJoin, planner.AntiJoin, planner.MarkJoin:
				default:
					out = append(out, append(append(vectest.Row{}, l...), r...))
				}
			}
		}
		switch {
		case kind == planner.MarkJoin && !hit && unknown:
			out = append(out, append(append(vectest.Row{}, l...), nil))
		case kind == planner.MarkJoin:
			out = append(out, append(append(vectest.Row{}, l...), hit))
		case kind == planner.SemiJoin && hit, kind == planner.AntiJoin && !hit:
			out = append(out, l)
		case (kind == planner.LeftJoin || kind == planner.FullJoin || kind == planner.SingleJoin) && !hit:
			out = append(out, append(append(vectest.Row{}, l...), make(vectest.Row, rw)...))
		}
	}
	if kind == planner.RightJoin || kind == planner.FullJoin {
		for i, r := range right {
			if !rightHit[i] {
				out = append(out, append(make(vectest.Row, lw), r...))
			}
		}
	}
	return out
}

// randomJoinCase is a random join of one kind.
type joinCase struct {
	left, right *arrow.Schema
	lb, rb      []*columnar.Batch
	op          *planner.HashJoin
	residual    func(l, r vectest.Row) bool
}

func randomJoinCase(g *vectest.Generator, kind planner.JoinKind, size int) *joinCase {
	var keys []arrow.DataType
	for range g.IntN(4) {
		keys = append(keys, vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))])
	}
	if g.IntN(4) == 0 { // many rows share a key
		keys, size = []arrow.DataType{catalog.Boolean}, max(size, 300)
	}
	c := &joinCase{residual: func(l, r vectest.Row) bool { return true }}
	c.left = vectest.Schema(append(append([]arrow.DataType{catalog.Integer}, keys...), vectest.ListType)...)
	c.right = vectest.Schema(append(append([]arrow.DataType{}, keys...), catalog.Integer, catalog.Text)...)
	c.op = &planner.HashJoin{Kind: kind, Build: planner.BuildLeft, Schema: exectest.JoinOutput(kind, c.left, c.right)}
	for i := range keys {
		c.op.On = append(c.op.On, planner.JoinKey{Left: i + 1, Right: i, NullSafe: g.IntN(3) == 0})
	}
	if g.IntN(2) == 0 {
		c.op.Build = planner.BuildRight
	}
	if len(keys) == 0 {
		size /= 3
	}
	c.lb, c.rb = g.Batches(c.left, g.IntN(size)), g.Batches(c.right, g.IntN(size))
	if g.IntN(2) == 0 {
		at := c.left.NumFields() + len(keys)
		operator, wanted := "<", -1
		if g.IntN(2) == 0 {
			operator, wanted = "=", 0
		}
		c.op.Residual = &planner.Call{Func: operator, DataType: catalog.Boolean, Null: true, Args: []planner.Expr{
			&planner.Column{Index: 0, DataType: catalog.Integer, Null: true}, &planner.Column{Index: at, DataType: catalog.Integer, Null: true}}}
		c.residual = func(l, r vectest.Row) bool {
			return l[0] != nil && r[len(keys)] != nil && cmp.Compare(l[0].(int64), r[len(keys)].(int64)) == wanted
		}
	}
	return c
}

func (c *joinCase) check(t *testing.T, g *vectest.Generator, env *operator.Env) {
	t.Helper()
	closed := 0
	nl, nr := 1+g.IntN(4), 1+g.IntN(4)
	parts := vectest.Must(New(c.op, exectest.Distribute(g, c.left, c.lb, nl, &closed), exectest.Distribute(g, c.right, c.rb, nr, &closed), nil, env))
	got := exectest.Drain(t, operator.NewUnion(parts))
	want := naiveJoinKind(c.op.Kind, vectest.RowsOf(c.lb...), vectest.RowsOf(c.rb...), c.left.NumFields(), c.right.NumFields(), c.op.On, c.residual)
	vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(want))
	vectest.MustBeEmpty(t, env.Budget)
	if closed < nl+nr {
		t.Errorf("%d of %d inputs were closed", closed, nl+nr)
	}
	if operator.SpillSpace(env) != nil && operator.SpillSpace(env).Used() != 0 {
		t.Errorf("%d bytes are still spilled", operator.SpillSpace(env).Used())
	}
}

func TestJoinKindsMatchOracle(t *testing.T) {
	for _, kind := range joinKinds {
		for seed := range uint64(60) {
			t.Run(fmt.Sprintf("%s/%d", kind, seed), func(t *testing.T) {
				if seed >= 15 {
					testtier.LongSequential(t)
				}
				g := vectest.NewGenerator(seed)
				c := randomJoinCase(g, kind, 160)
				c.check(t, g, &operator.Env{Budget: mem.NewBudget("query", 0, nil)})
			})
		}
	}
}

// TestJoinSpills runs every kind with hardly any memory.
func TestJoinSpills(t *testing.T) {
	spilled := false
	for _, kind := range joinKinds {
		if kind == planner.MarkJoin {
			continue // needs one side whole
		}
		for seed := range uint64(4) {
			t.Run(fmt.Sprintf("%s/%d", kind, seed), func(t *testing.T) {
				g := vectest.NewGenerator(seed)
				c := randomJoinCase(g, kind, 900)
				if len(c.op.On) == 0 {
					return // cannot be partitioned
				}
				env := (&operator.Env{Budget: mem.NewBudget("query", 24<<10, nil), SpillDir: t.TempDir(), MaxSpill: 64 << 20}).Shared()
				defer func() {
					if r := recover(); r != nil {
						t.Fatal(r)
					}
				}()
				closed := 0
				parts := vectest.Must(New(c.op, exectest.Distribute(g, c.left, c.lb, 2, &closed), exectest.Distribute(g, c.right, c.rb, 2, &closed), nil, env))
				got, err := exectest.DrainCtx(context.Background(), operator.NewUnion(parts))
				spilled = spilled || parts[0].(*joinOp).build.spill != nil || parts[1].(*joinOp).build.spill != nil
				vectest.MustBeEmpty(t, env.Budget)
				if operator.SpillSpace(env).Used() != 0 {
					t.Errorf("%d bytes are still spilled", operator.SpillSpace(env).Used())
				}
				if sqlstate.CodeOf(err) == sqlstate.OutOfMemory {
					return // one key has too many rows
				}
				if err != nil {
					t.Fatal(err)
				}
				want := naiveJoinKind(c.op.Kind, vectest.RowsOf(c.lb...), vectest.RowsOf(c.rb...), c.left.NumFields(), c.right.NumFields(), c.op.On, c.residual)
				vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(want))
			})
		}
	}
	if !spilled {
		t.Error("nothing was spilled")
	}
}

func TestJoinSpillsLarge(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.Text)
	side := func(n, step int64) []*columnar.Batch {
		var out []*columnar.Batch
		for lo := int64(0); lo < n; lo += 1000 {
			text := &columnar.Vector{Type: catalog.Text, Len: 1000, Offsets: []int32{0}}
			vals := make([]int64, 1000)
			for i := range vals {
				vals[i] = (lo + int64(i)) * step
				text.Data = fmt.Appendf(text.Data, "row %d", vals[i])
				text.Offsets = append(text.Offsets, int32(len(text.Data)))
			}
			b := vectest.IntBatch(vals...)
			b.Cols = append(b.Cols, text)
			out = append(out, b)
		}
		return out
	}
	for _, kind := range []planner.JoinKind{planner.InnerJoin, planner.FullJoin, planner.AntiJoin} {
		env := (&operator.Env{Budget: mem.NewBudget("query", 256<<10, nil), SpillDir: t.TempDir(), MaxSpill: 64 << 20}).Shared()
		left, right := &exectest.Source{Output: schema, Batches: side(30000, 2)}, &exectest.Source{Output: schema, Batches: side(30000, 3)}
		op := &planner.HashJoin{Kind: kind, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: exectest.JoinOutput(kind, schema, schema)}
		rows := exectest.Drain(t, vectest.Must(New(op, []operator.Operator{left}, []operator.Operator{right}, nil, env))[0])
		want := map[planner.JoinKind]int{planner.InnerJoin: 10000, planner.FullJoin: 50000, planner.AntiJoin: 20000}[kind]
		if len(rows) != want {
			t.Errorf("%s: %d rows instead of %d", kind, len(rows), want)
		}
		vectest.MustBeEmpty(t, env.Budget)
		if operator.SpillSpace(env).Used() != 0 {
			t.Error("spill space was not given back")
		}
		// The buffers of both sides' partitions count on top of the budget.
		const gatherBytes = 64 << 10 // of one partition, before it is written
		if peak := env.Budget.Peak(); peak > 256<<10+2*spill.Fanout*(spill.BufferSize+2*gatherBytes) {
			t.Errorf("peak memory %d", peak)
		}
	}
}

func TestSpillLimit(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	var batches []*columnar.Batch
	g := vectest.NewGenerator(1)
	for range 40 {
		vals := make([]int64, 1000)
		for i := range vals {
			vals[i] = g.Int64()
		}
		batches = append(batches, vectest.IntBatch(vals...))
	}
	env := (&operator.Env{Budget: mem.NewBudget("query", 64<<10, nil), SpillDir: t.TempDir(), MaxSpill: 100 << 10}).Shared()
	op := &planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: exectest.JoinOutput(planner.InnerJoin, schema, schema)}
	parts := vectest.Must(New(op, []operator.Operator{&exectest.Source{Output: schema, Batches: batches}}, []operator.Operator{&exectest.Source{Output: schema, Batches: batches}}, nil, env))
	_, err := exectest.DrainCtx(context.Background(), parts[0])
	if sqlstate.CodeOf(err) != sqlstate.DiskFull {
		t.Errorf("error %v", err)
	}
	vectest.MustBeEmpty(t, env.Budget)
	if operator.SpillSpace(env).Used() != 0 {
		t.Error("spill space was not given back")
	}
}

func TestSingleJoin(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	for _, build := range []planner.BuildSide{planner.BuildLeft, planner.BuildRight} {
		for _, on := range [][]planner.JoinKey{{{}}, nil} {
			for name, c := range map[string]struct {
				right []int64
				fails bool
			}{
				"none": {nil, false},
				"one":  {[]int64{2}, false},
				"two":  {[]int64{2, 2}, true},
			} {
				t.Run(fmt.Sprint(build, len(on), name), func(t *testing.T) {
					left := &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(1, 2)}}
					right := &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(c.right...)}}
					op := &planner.HashJoin{Kind: planner.SingleJoin, On: on, Build: build, Schema: exectest.JoinOutput(planner.SingleJoin, schema, schema)}
					rows, err := exectest.DrainCtx(context.Background(), vectest.Must(New(op, []operator.Operator{left}, []operator.Operator{right}, nil, &operator.Env{}))[0])
					if c.fails {
						if sqlstate.CodeOf(err) != sqlstate.CardinalityViolation {
							t.Errorf("error %v", err)
						}
						return
					}
					if err != nil {
						t.Fatal(err)
					}
					want := naiveJoinKind(planner.SingleJoin, []vectest.Row{{int64(1)}, {int64(2)}}, vectest.RowsOf(vectest.IntBatch(c.right...)), 1, 1, on, func(l, r vectest.Row) bool { return true })
					vectest.EqualTexts(t, vectest.SortedTexts(rows), vectest.SortedTexts(want))
				})
			}
		}
	}
}

// TestLongLoopStops cancels a join of 10^10 pairs, which would take much longer than it may.
func TestLongLoopStops(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	many := func() operator.Operator {
		m := &exectest.Source{Output: schema}
		for range 25 {
			m.Batches = append(m.Batches, vectest.IntBatch(make([]int64, 4000)...))
		}
		return m
	}
	never := &planner.Call{Func: "<>", DataType: catalog.Boolean, Args: []planner.Expr{
		&planner.Column{Index: 0, DataType: catalog.BigInt}, &planner.Column{Index: 1, DataType: catalog.BigInt}}}
	for _, kind := range []planner.JoinKind{planner.InnerJoin, planner.FullJoin, planner.SemiJoin, planner.MarkJoin} {
		op := &planner.HashJoin{Kind: kind, Build: planner.BuildRight, Residual: never, Schema: exectest.JoinOutput(kind, schema, schema)}
		join := vectest.Must(New(op, []operator.Operator{many()}, []operator.Operator{many()}, nil, &operator.Env{}))[0]
		ctx, cancel := context.WithCancel(context.Background())
		var asked time.Time
		timer := time.AfterFunc(30*time.Millisecond, func() { asked = time.Now(); cancel() })
		_, err := exectest.DrainCtx(ctx, join)
		if took := time.Since(asked); sqlstate.CodeOf(err) != sqlstate.QueryCanceled || took > 2*time.Second {
			t.Errorf("%s: error %v after %s", kind, err, took)
		}
		timer.Stop()
	}
}
