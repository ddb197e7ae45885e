package window

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

func randomBound(g *vectest.Generator, mode planner.FrameMode, start bool, offset func() *planner.Literal) planner.FrameBound {
	kinds := []planner.BoundKind{planner.UnboundedPreceding, planner.Preceding, planner.CurrentRow, planner.Following}
	if !start {
		kinds = []planner.BoundKind{planner.Preceding, planner.CurrentRow, planner.Following, planner.UnboundedFollowing}
	}
	b := planner.FrameBound{Kind: kinds[g.IntN(len(kinds))]}
	if b.Kind == planner.Preceding || b.Kind == planner.Following {
		b.Offset = offset()
	}
	return b
}

// randomWindowCase is a random window over columns: partition, order key, value.
type windowCase struct {
	schema  *arrow.Schema
	batches []*columnar.Batch
	op      *planner.WindowOp
}

func randomWindowCase(g *vectest.Generator, rows int) *windowCase {
	c := &windowCase{op: &planner.WindowOp{}}
	orderTypes := []arrow.DataType{catalog.BigInt, catalog.Integer, catalog.Double, catalog.PhysicalType(catalog.Decimal(12, 2)), catalog.Decimal(30, 4)}
	orderType := orderTypes[g.IntN(len(orderTypes))]
	value := vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))]
	if g.IntN(2) == 0 {
		value = catalog.BigInt
	}
	c.schema = vectest.Schema(catalog.Integer, orderType, value, catalog.Integer)
	c.batches = g.Batches(c.schema, g.IntN(rows))
	if g.IntN(4) > 0 {
		c.op.PartitionBy = []int{0}
	}
	c.op.OrderBy = []planner.SortKey{{Column: 1, Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0}}
	for range 1 + g.IntN(4) {
		c.op.Calls = append(c.op.Calls, randomWindowCall(g, value, orderType))
	}
	fields := vectest.PublicSchema(c.schema).Fields()
	for _, call := range c.op.Calls {
		fields = append(fields, arrow.Field{Name: call.Name, Type: call.DataType, Nullable: true})
	}
	c.op.Schema = arrow.NewSchema(fields, nil)
	return c
}

func randomWindowCall(g *vectest.Generator, value, order arrow.DataType) planner.WindowCall {
	funcs := []planner.WindowFunc{planner.RowNumber, planner.Rank, planner.DenseRank, planner.PercentRank, planner.CumeDist,
		planner.FirstValue, planner.LastValue, "count", "min", "max", "array_agg"}
	if aggtest.Summable(value) {
		funcs = append(funcs, "sum", "avg")
	}
	call := planner.WindowCall{Func: funcs[g.IntN(len(funcs))], Args: []int{2}}
	call.Name = string(call.Func)
	switch call.Func {
	case planner.RowNumber, planner.Rank, planner.DenseRank:
		call.Args, call.DataType = nil, catalog.BigInt
	case planner.PercentRank, planner.CumeDist:
		call.Args, call.DataType = nil, catalog.Double
	case planner.FirstValue, planner.LastValue:
		call.DataType = catalog.PublicType(value)
	case "array_agg":
		call.DataType = arrow.ListOf(catalog.PublicType(value))
		if !arrow.TypeEqual(catalog.PhysicalType(call.DataType).(*arrow.ListType).Elem(), value) {
			call.Func, call.Name, call.DataType = "count", "count", catalog.BigInt
		}
	default:
		call.DataType = aggtest.ResultType(planner.AggFunc(call.Func), value)
	}
	modes := []planner.FrameMode{planner.RowsFrame, planner.RangeFrame, planner.GroupsFrame}
	f := &call.Frame
	f.Mode = modes[g.IntN(3)]
	offset := func() *planner.Literal {
		n := int64(g.IntN(4))
		if f.Mode != planner.RangeFrame {
			return &planner.Literal{Value: n, DataType: catalog.BigInt}
		}
		switch order.ID() {
		case arrow.INT32:
			return &planner.Literal{Value: n * 1000, DataType: order}
		case arrow.FLOAT64:
			return &planner.Literal{Value: float64(n), DataType: order}
		case arrow.DECIMAL64, arrow.DECIMAL128:
			return &planner.Literal{Value: decimal128.FromI64(n), DataType: order}
		}
		return &planner.Literal{Value: n, DataType: order}
	}
	f.Start, f.End = randomBound(g, f.Mode, true, offset), randomBound(g, f.Mode, false, offset)
	excludes := []planner.FrameExclude{planner.ExcludeNothing, planner.ExcludeNothing, planner.ExcludeCurrent, planner.ExcludeGroup, planner.ExcludeTies}
	f.Exclude = excludes[g.IntN(len(excludes))]
	return call
}

// naiveWindow answers the calls for one sorted partition by definition.
type naiveWindow struct {
	rows  []vectest.Row
	order planner.SortKey
	value arrow.DataType
}

func (w *naiveWindow) peers(i, j int) bool {
	a, b := w.rows[i][w.order.Column], w.rows[j][w.order.Column]
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return vectest.CompareCells(a, b) == 0
}

// distance says whether row j is within the range bound of row i.
func (w *naiveWindow) within(i, j int, b planner.FrameBound, end bool) bool {
	a, x := w.rows[i][w.order.Column], w.rows[j][w.order.Column]
	if a == nil {
		return x == nil || (j > i) != end
	}
	if x == nil {
		return (j > i) != end
	}
	sign := 1
	if (b.Kind == planner.Preceding) != w.order.Descending {
		sign = -1
	}
	var limit any
	switch v := a.(type) {
	case float64:
		limit = v + float64(sign)*b.Offset.Value.(float64)
	case int64:
		switch o := b.Offset.Value.(type) {
		case int64:
			limit = v + int64(sign)*o
		default:
			n := b.Offset.Value.(interface{ BigInt() *big.Int }).BigInt()
			limit = v + int64(sign)*n.Int64()
		}
	case *big.Int:
		n := b.Offset.Value.(interface{ BigInt() *big.Int }).BigInt()
		limit = new(big.Int).Add(v, new(big.Int).Mul(big.NewInt(int64(sign)), n))
	}
	c := vectest.CompareCells(x, limit)
	if w.order.Descending {
		c = -c
	}
	if end {
		return c <= 0
	}
	return c >= 0
}

func (w *naiveWindow) inside(i, j int, f planner.Frame, b planner.FrameBound, end bool) bool {
	sign := 1
	if end {
		sign = -1
	}
	switch b.Kind {
	case planner.UnboundedPreceding:
		return !end
	case planner.UnboundedFollowing:
		return end
	}
	at, to := j, i
	if f.Mode != planner.RowsFrame {
		if b.Kind == planner.CurrentRow {
			return w.peers(i, j) || (j-i)*sign > 0
		}
		if f.Mode == planner.RangeFrame {
			return w.within(i, j, b, end)
		}
		at, to = w.groupOf(j), w.groupOf(i)
	}
	if b.Kind == planner.Preceding {
		to -= int(b.Offset.Value.(int64))
	} else if b.Kind == planner.Following {
		to += int(b.Offset.Value.(int64))
	}
	return (at-to)*sign >= 0
}

func (w *naiveWindow) groupOf(i int) int {
	g := 0
	for k := 1; k <= i; k++ {
		if !w.peers(k-1, k) {
			g++
		}
	}
	return g
}

func (w *naiveWindow) frame(i int, f planner.Frame) []int {
	var out []int
	for j := range w.rows {
		if !w.inside(i, j, f, f.Start, false) || !w.inside(i, j, f, f.End, true) {
			continue
		}
		switch f.Exclude {
		case planner.ExcludeCurrent:
			if i == j {
				continue
			}
		case planner.ExcludeGroup:
			if w.peers(i, j) {
				continue
			}
		case planner.ExcludeTies:
			if w.peers(i, j) && i != j {
				continue
			}
		}
		out = append(out, j)
	}
	return out
}

func (w *naiveWindow) answer(i int, call planner.WindowCall) any {
	first, last := i, i
	for first > 0 && w.peers(first-1, i) {
		first--
	}
	for last+1 < len(w.rows) && w.peers(last+1, i) {
		last++
	}
	switch call.Func {
	case planner.RowNumber:
		return int64(i + 1)
	case planner.Rank:
		return int64(first + 1)
	case planner.DenseRank:
		return int64(w.groupOf(i) + 1)
	case planner.PercentRank:
		if len(w.rows) == 1 {
			return 0.0
		}
		return float64(first) / float64(len(w.rows)-1)
	case planner.CumeDist:
		return float64(last+1) / float64(len(w.rows))
	}
	var cells []any
	for _, j := range w.frame(i, call.Frame) {
		cells = append(cells, w.rows[j][call.Args[0]])
	}
	switch {
	case call.Func == "array_agg" && len(cells) == 0:
		return nil
	case call.Func == "array_agg":
		return cells
	case call.Func == planner.FirstValue || call.Func == planner.LastValue:
		if len(cells) == 0 {
			return nil
		}
		if call.Func == planner.FirstValue {
			return cells[0]
		}
		return cells[len(cells)-1]
	}
	return aggtest.NaiveAggregate(planner.AggFunc(call.Func), w.value, cells)
}

func TestWindowMatchesOracle(t *testing.T) {
	for seed := range uint64(250) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := vectest.NewGenerator(seed)
			c := randomWindowCase(g, 120)
			budget := mem.NewBudget("query", 0, nil)
			got := exectest.Drain(t, vectest.Must(New(&exectest.Source{Output: c.schema, Batches: c.batches}, c.op, (&operator.Env{Budget: budget}).Shared())))
			vectest.MustBeEmpty(t, budget)
			rows := vectest.RowsOf(c.batches...)
			order := c.op.OrderBy[0]
			keyed := func(r vectest.Row) (string, vectest.Row) {
				if len(c.op.PartitionBy) == 0 {
					return "", r
				}
				return r[:1].Text(), r
			}
			parts := map[string][]vectest.Row{}
			for _, r := range rows {
				k, r := keyed(r)
				parts[k] = append(parts[k], r)
			}
			var want []vectest.Row
			for _, part := range parts {
				slices.SortStableFunc(part, func(a, b vectest.Row) int { return exectest.CompareByKey(a[order.Column], b[order.Column], order) })
				w := &naiveWindow{rows: part, order: order, value: c.schema.Field(2).Type}
				for i, r := range part {
					out := slices.Clone(r)
					for _, call := range c.op.Calls {
						out = append(out, w.answer(i, call))
					}
					want = append(want, out)
				}
			}
			vectest.EqualTexts(t, vectest.SortedTexts(aggtest.RoundFloats(got)), vectest.SortedTexts(aggtest.RoundFloats(want)))
		})
	}
}

func TestWindowShifts(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.Integer, catalog.BigInt)
	batch := func() *columnar.Batch {
		b := vectest.IntBatch(10, 20, 30, 40, 50)
		b.Cols = append(b.Cols,
			&columnar.Vector{Type: catalog.Integer, Len: 5, Data: columnar.Bytes([]int32{1, 1, 2, -1, 1})},
			&columnar.Vector{Type: catalog.BigInt, Len: 5, Data: columnar.Bytes([]int64{7, 7, 7, 7, 7})})
		return b
	}
	run := func(f planner.WindowFunc, out arrow.DataType, args ...int) ([]vectest.Row, error) {
		op := &planner.WindowOp{OrderBy: []planner.SortKey{{}}, Calls: []planner.WindowCall{{Func: f, Args: args, DataType: out, Name: "x"}},
			Schema: vectest.PublicSchema(arrow.NewSchema(append(schema.Fields(), arrow.Field{Name: "x", Type: out, Nullable: true}), nil))}
		w, err := New(&exectest.Source{Output: schema, Batches: []*columnar.Batch{batch()}}, op, &operator.Env{})
		if err != nil {
			return nil, err
		}
		return exectest.DrainCtx(context.Background(), w)
	}
	last := func(rows []vectest.Row) []any {
		var out []any
		for _, r := range rows {
			out = append(out, r[len(r)-1])
		}
		return out
	}
	for _, c := range []struct {
		f    planner.WindowFunc
		out  arrow.DataType
		args []int
		want string
	}{
		{planner.Lag, catalog.BigInt, []int{0, 1, 2}, "[7 10 10 50 40]"},
		{planner.Lead, catalog.BigInt, []int{0, 1, 2}, "[20 30 50 30 7]"},
		{planner.NthValue, catalog.BigInt, []int{0, 2}, "[<nil> <nil> <nil> <nil> <nil>]"},
	} {
		rows, err := run(c.f, c.out, c.args...)
		if err != nil || fmt.Sprint(last(rows)) != c.want {
			t.Errorf("%s: %v, error %v", c.f, last(rows), err)
		}
	}
	if _, err := run(planner.Ntile, catalog.BigInt, 1); err != nil {
		t.Errorf("ntile: %v", err)
	}
	if _, err := run("median", catalog.BigInt, 0); sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
		t.Errorf("median: %v", err)
	}
}

func TestNtile(t *testing.T) {
	for n := 1; n < 12; n++ {
		for buckets := int64(1); buckets < 15; buckets++ {
			vals := make([]int64, n)
			for i := range vals {
				vals[i] = buckets
			}
			schema := vectest.Schema(catalog.BigInt)
			op := &planner.WindowOp{Calls: []planner.WindowCall{{Func: planner.Ntile, Args: []int{0}, DataType: catalog.BigInt, Name: "x"}},
				Schema: vectest.Schema(catalog.BigInt, catalog.BigInt)}
			rows := exectest.Drain(t, vectest.Must(New(&exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(vals...)}}, op, &operator.Env{})))
			sizes := map[int64]int{}
			for i, r := range rows {
				sizes[r[1].(int64)]++
				if i > 0 && r[1].(int64) < rows[i-1][1].(int64) {
					t.Fatalf("buckets are not in order: %v", rows)
				}
			}
			for b := int64(1); b <= buckets; b++ {
				want := n / int(buckets)
				if int(b) <= n%int(buckets) {
					want++
				}
				if sizes[b] != want {
					t.Errorf("ntile(%d) of %d rows: bucket %d has %d rows", buckets, n, b, sizes[b])
				}
			}
		}
	}
}

// TestWindowOverManyBatches has partitions that cross batches, and spills.
func TestWindowOverManyBatches(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	m := &exectest.Source{Output: schema}
	g := vectest.NewGenerator(3)
	const rows = 60000
	for range rows / 1000 {
		keys, vals := make([]int64, 1000), make([]int64, 1000)
		for i := range keys {
			keys[i], vals[i] = int64(g.IntN(40)), g.Int64()
		}
		m.Batches = append(m.Batches, &columnar.Batch{Len: 1000, Cols: []*columnar.Vector{
			{Type: catalog.BigInt, Len: 1000, Data: columnar.Bytes(keys)}, {Type: catalog.BigInt, Len: 1000, Data: columnar.Bytes(vals)}}})
	}
	env := (&operator.Env{Budget: mem.NewBudget("query", 1<<20, nil), SpillDir: t.TempDir()}).Shared()
	op := &planner.WindowOp{PartitionBy: []int{0}, OrderBy: []planner.SortKey{{Column: 1}},
		Calls:  []planner.WindowCall{{Func: planner.RowNumber, DataType: catalog.BigInt, Name: "n"}},
		Schema: vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.BigInt)}
	got := exectest.Drain(t, vectest.Must(New(m, op, env)))
	vectest.MustBeEmpty(t, env.Budget)
	if len(got) != rows || operator.SpillSpace(env).Used() != 0 {
		t.Fatalf("%d rows, %d bytes spilled at the end", len(got), operator.SpillSpace(env).Used())
	}
	next := map[any]int64{}
	last := map[any]int64{}
	for _, r := range got {
		if next[r[0]]++; r[2] != next[r[0]] || next[r[0]] > 1 && r[1].(int64) < last[r[0]] {
			t.Fatalf("row %v where number %d was due", r, next[r[0]])
		}
		last[r[0]] = r[1].(int64)
	}
}
