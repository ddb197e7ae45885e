package contracttest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/exec/window"
	"skein/internal/semantics"
	"skein/internal/testing/testtier"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql"
)

// TestContract checks every registered function with every argument type that it accepts.
// The reference is the function's own single-phase result, so a function also needs a test
// of its values.
func TestContract(t *testing.T) {
	testtier.Sequential(t)
	for name, f := range aggregate.All() {
		if name != f.Name {
			continue
		}
		t.Run(name, func(t *testing.T) {
			holistic := f.Holistic != nil
			if len(f.Params) == 0 || holistic == (f.New != nil) || holistic == (len(f.State) > 0) || f.OrderedSet && !holistic {
				t.Fatal("the descriptor is inconsistent")
			}
			all := signatures(f)
			if len(all) == 0 {
				t.Fatal("no type is accepted")
			}
			for _, args := range all {
				t.Run(fmt.Sprint(args), func(t *testing.T) {
					c := newFixture(t, f, args)
					if !f.Internal {
						c.checkBinding()
					}
					c.checkEmptyInput()
					c.checkProperties()
					if !holistic {
						c.checkTwoPhases()
					}
					c.checkWindows()
				})
			}
		})
	}
}

// signatures returns argument lists in which each parameter has each of its types.
func signatures(f *aggregate.Func) (all [][]arrow.DataType) {
	types, most := make([][]arrow.DataType, len(f.Params)), 0
	for i, p := range f.Params {
		for _, dt := range vectest.KeyTypes {
			if dt = catalog.PublicType(dt); p.Accepts == nil || p.Accepts(dt) {
				if p.Convert != nil {
					dt = p.Convert(dt)
				}
				if !slices.ContainsFunc(types[i], func(known arrow.DataType) bool { return arrow.TypeEqual(known, dt) }) {
					types[i] = append(types[i], dt)
				}
			}
		}
		if p.Type != nil {
			types[i] = []arrow.DataType{p.Type}
		}
		if p.LikeFirst {
			types[i] = types[0]
		}
		if isFraction(f, i) {
			types[i] = []arrow.DataType{catalog.Double}
		}
		if len(types[i]) == 0 {
			return nil
		}
		most = max(most, len(types[i]))
	}
	for n := range most {
		var args []arrow.DataType
		for _, accepted := range types {
			args = append(args, accepted[n%len(accepted)])
		}
		all = append(all, args)
	}
	return all
}

func isFraction(f *aggregate.Func, param int) bool {
	return f.Params[param].Direct && f.Params[param].Type == nil || f.OrderedSet && param > 0
}

// The columns of a fixture's input.
const (
	groupColumn = iota
	rowColumn
	firstArgument
)

const inputRows = 48

// fixture is one call with generated input. It is also the catalog of that one table.
type fixture struct {
	*testing.T
	f      *aggregate.Func
	call   planner.AggCall
	schema *arrow.Schema
	cols   []*columnar.Vector
}

func newFixture(t *testing.T, f *aggregate.Func, args []arrow.DataType) *fixture {
	c := &fixture{
		T: t, f: f,
		call:   planner.AggCall{Func: planner.AggFunc(f.Name), Arg: firstArgument, DataType: f.Result(args), Name: "result"},
		schema: vectest.Schema(append([]arrow.DataType{catalog.BigInt, catalog.BigInt}, args...)...),
		cols: []*columnar.Vector{
			vectest.Ints(catalog.BigInt, inputRows, func(i int) int64 { return int64(i % 4) }),
			vectest.Ints(catalog.BigInt, inputRows, func(i int) int64 { return int64(i) }),
		},
	}
	g := vectest.NewGenerator(3)
	for i, dt := range args {
		c.cols = append(c.cols, values(g, catalog.PhysicalType(dt)))
		if isFraction(f, i) {
			c.cols[firstArgument+i] = columnar.NewConst(dt, columnar.Bytes([]float64{0.25}), inputRows)
		} else if f.Params[i].Direct {
			c.cols[firstArgument+i] = columnar.NewConst(dt, columnar.Bytes([]int64{3}), inputRows)
		}
		if i > 0 {
			c.call.Args = append(c.call.Args, firstArgument+i)
		}
	}
	// Group 3 has only NULLs, and the others have some.
	c.cols[firstArgument].Valid = []byte{0x76, 0x37, 0x75, 0x77, 0x63, 0x57}
	if f.OrderedSet || f.Sorted {
		c.call.OrderBy = []planner.SortKey{{Column: firstArgument}}
	}
	return c
}

// values generates an argument. Sums of it do not overflow, and floats are valid fractions.
func values(g *vectest.Generator, dt arrow.DataType) *columnar.Vector {
	v := g.Plain(dt, inputRows)
	switch dt.ID() {
	case arrow.INT64:
		v.Data = vectest.Fill(inputRows, func() int64 { return g.Int64N(20) - 5 })
	case arrow.FLOAT32:
		v.Data = vectest.Fill(inputRows, g.Float32)
	case arrow.FLOAT64:
		v.Data = vectest.Fill(inputRows, g.Float64)
	}
	return v
}

func (c *fixture) Table(context.Context, string, string) (*catalog.Table, error) {
	table := &catalog.Table{Name: "t"}
	for _, f := range c.schema.Fields() {
		table.Columns = append(table.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: true})
	}
	return table, nil
}

func (c *fixture) TableNames(context.Context, string) []string { return nil }

func (c *fixture) Compatibility() compat.Cluster { return compat.Cluster{Active: int(compat.Numerics)} }

func (c *fixture) checkBinding() {
	var args []string
	for i, f := range c.schema.Fields()[firstArgument:] {
		if isFraction(c.f, i) {
			f.Name = "0.25"
		}
		args = append(args, f.Name)
	}
	call := "(" + strings.Join(args, ", ") + ")"
	if c.f.OrderedSet {
		call = "(" + strings.Join(args[1:], ", ") + ") WITHIN GROUP (ORDER BY " + args[0] + ")"
	}
	forms := []string{call + " FROM t", call + " FROM t GROUP BY c0", call + " FILTER (WHERE c1 > 0) OVER () FROM t"}
	if c.f.Star {
		forms = append(forms, "(*) FROM t")
	}
	var session sql.Session
	if coltype.HasNumeric(c.call.DataType) { // Other sessions get a decimal or a float.
		session = session.WithSemantics(semantics.PostgreSQL | semantics.PostgresClient)
	}
	for _, name := range append([]string{c.f.Name}, c.f.Aliases...) {
		for _, form := range forms {
			text := "SELECT " + name + form
			bound, err := sql.BindIn(c.Context(), vectest.Must(sql.Parse(text))[0], session, c, nil)
			if err != nil {
				c.Fatalf("%s: %v", text, err)
			}
			plan, err := planner.Optimize(bound.Statement.(*sql.Query).Node, nil)
			if err != nil {
				c.Fatalf("%s: %v", text, err)
			}
			if got := plan.Schema().Field(0); !arrow.TypeEqual(got.Type, c.call.DataType) || got.Nullable == c.f.ZeroIfEmpty {
				c.Errorf("%s returns %v", text, got)
			}
		}
	}
}

// rows returns the input rows that keep selects.
func (c *fixture) rows(keep func(row int) bool) *columnar.Batch {
	b := &columnar.Batch{Cols: c.cols, Len: inputRows, Sel: []int32{}}
	for row := range inputRows {
		if keep(row) {
			b.Sel = append(b.Sel, int32(row))
		}
	}
	return b
}

// between returns the input rows in [lo, hi).
func (c *fixture) between(lo, hi int) *columnar.Batch {
	return c.rows(func(row int) bool { return lo <= row && row < hi })
}

// run sends an operator through the wire format and executes it.
func (c *fixture) run(op planner.Operator, schema *arrow.Schema, input ...*columnar.Batch) (output []*columnar.Batch) {
	c.Helper()
	sent := vectest.Must(flightproto.EncodeFragment(&planner.Fragment{Operators: []planner.Operator{op}}, 1))
	var received pb.Fragment
	if err := flightproto.Decode(vectest.Must(flightproto.Encode(sent, 1<<20)), &received, 1<<20); err != nil {
		c.Fatal(err)
	}
	source := &exectest.Source{Output: vec.PhysicalSchema(schema), Batches: input}
	env := &operator.Env{Budget: mem.NewBudget("test", 1<<30, nil)}
	var running operator.Operator
	var err error
	switch op := vectest.Must(flightproto.DecodeFragment(&received, nil)).Operators[0].(type) {
	case *planner.PartialAggregate:
		running, err = agg.NewPartial(source, op, env.Budget)
	case *planner.FinalAggregate:
		running, err = agg.NewFinal(source, op, env, 0)
	case *planner.CompleteAggregate:
		running, err = agg.NewComplete(source, op, env, 0)
	case *planner.WindowOp:
		running, err = window.New(source, op, env)
	}
	if err != nil {
		c.Fatal(err)
	}
	for {
		b, err := running.Next(c.Context())
		if err != nil {
			c.Fatal(err)
		}
		if b == nil {
			break
		}
		output = append(output, b.Clone())
	}
	if err := running.Close(); err != nil {
		c.Fatal(err)
	}
	vectest.MustBeEmpty(c.T, env.Budget)
	return output
}

// singlePhase computes the call with a complete aggregate.
func (c *fixture) singlePhase(groupBy []int, input ...*columnar.Batch) []*columnar.Batch {
	schema := vectest.Schema(append(slices.Repeat([]arrow.DataType{catalog.BigInt}, len(groupBy)), c.call.DataType)...)
	return c.run(&planner.CompleteAggregate{GroupBy: groupBy, Calls: []planner.AggCall{c.call}, Schema: schema}, c.schema, input...)
}

func (c *fixture) equal(what string, got, want []*columnar.Batch) {
	c.Helper()
	texts := func(batches []*columnar.Batch) []string {
		return vectest.ExactTexts(aggtest.RoundFloats(vectest.RowsOf(batches...)))
	}
	if got, want := texts(got), texts(want); !slices.Equal(got, want) {
		c.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (c *fixture) checkEmptyInput() {
	want := columnar.NewNull(catalog.BigInt, 1)
	if c.f.ZeroIfEmpty {
		want = vectest.IntVector([]int64{0})
	}
	c.equal("no input", c.singlePhase(nil), []*columnar.Batch{{Cols: []*columnar.Vector{want}, Len: 1}})
}

// checkProperties checks the claims on which FILTER and the rewrites of DISTINCT rely.
func (c *fixture) checkProperties() {
	all := c.between(0, inputRows)
	want := c.singlePhase(nil, all)
	if !c.f.KeepsNulls {
		notNull := c.rows(func(row int) bool { return !c.cols[firstArgument].IsNull(row) })
		c.equal("without NULLs", c.singlePhase(nil, notNull), want)
	}
	if c.f.IgnoresDuplicates {
		c.equal("with duplicates", c.singlePhase(nil, all, c.between(0, 9)), want)
	}
	if c.f.Phases != nil {
		c.equal("in phases", c.inPhases(), want)
	}
}

// inPhases computes the call in three steps. The last one also gets a row of NULLs.
func (c *fixture) inPhases() []*columnar.Batch {
	schema, calls := c.schema, []planner.AggCall{c.call}
	batches := []*columnar.Batch{c.between(0, 0), c.between(0, 9), c.between(9, inputRows)}
	for range 2 {
		lower, merges := (&planner.Aggregate{Input: &planner.Values{Fields: schema}, Calls: calls}).InPhases()
		var states []*columnar.Batch
		for _, b := range batches {
			states = append(states, c.run(&planner.CompleteAggregate{Calls: lower.Calls, Schema: lower.Schema()}, schema, b)...)
		}
		schema, calls, batches = lower.Schema(), merges, states
	}
	nulls := &columnar.Batch{Len: 1}
	for _, f := range vec.PhysicalSchema(schema).Fields() {
		nulls.Cols = append(nulls.Cols, columnar.NewNull(f.Type, 1))
	}
	return c.run(&planner.CompleteAggregate{Calls: calls, Schema: vectest.Schema(c.call.DataType)}, schema, append(batches, nulls)...)
}

func (c *fixture) checkTwoPhases() {
	for _, groupBy := range [][]int{nil, {groupColumn}} {
		partial, final := aggtest.Stages(c.schema, groupBy, []planner.AggCall{c.call})
		var states []*columnar.Batch
		for _, part := range [][2]int{{0, 0}, {0, 2}, {2, 19}, {19, inputRows}} {
			states = append(states, c.run(partial, c.schema, c.between(part[0], part[1]))...)
		}
		c.equal("two phases", c.run(final, partial.Schema, states...), c.singlePhase(groupBy, c.between(0, inputRows)))
	}
}

// checkWindows compares a growing, a sliding and a shrinking frame with plain aggregation.
func (c *fixture) checkWindows() {
	rows := inputRows // enough for two levels of a segment tree
	if testtier.Reduced(c.T) {
		rows = 8
	}
	current := planner.FrameBound{Kind: planner.CurrentRow}
	for _, frame := range []struct {
		start, end    planner.FrameBound
		before, after int
	}{
		{planner.FrameBound{Kind: planner.UnboundedPreceding}, current, rows, 0},
		{planner.FrameBound{Kind: planner.Preceding, Offset: &planner.Literal{Value: int64(3), DataType: catalog.BigInt}}, current, 3, 0},
		{current, planner.FrameBound{Kind: planner.UnboundedFollowing}, 0, rows},
	} {
		got := c.run(&planner.WindowOp{
			OrderBy: []planner.SortKey{{Column: rowColumn}},
			Calls: []planner.WindowCall{{
				Func: planner.WindowFunc(c.f.Name), Args: append([]int{c.call.Arg}, c.call.Args...), DataType: c.call.DataType,
				OrderBy: c.call.OrderBy,
				Frame:   planner.Frame{Mode: planner.RowsFrame, Start: frame.start, End: frame.end},
			}},
			Schema: arrow.NewSchema(append(c.schema.Fields(), arrow.Field{Type: c.call.DataType, Nullable: true}), nil),
		}, c.schema, c.between(0, rows))
		for _, b := range got {
			b.Cols = b.Cols[len(c.cols):]
		}
		var want []*columnar.Batch
		for row := range rows {
			want = append(want, c.singlePhase(nil, c.between(row-frame.before, min(row+frame.after+1, rows)))...)
		}
		c.equal("frame from "+string(frame.start.Kind), got, want)
	}
}
