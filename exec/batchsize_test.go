package exec

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

// textQuotaBytes is the text that one operator may compute for a batch.
const textQuotaBytes = 4 * vec.BatchBytes

const (
	wideRows   = 400
	wideBytes  = 100_000
	wideBudget = 8 << 20 // a fifth of the rows
)

func textCall(name string, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: catalog.Text, Null: true}
}

func textOf(s string) planner.Expr { return &planner.Literal{Value: s, DataType: catalog.Text} }

func paddedTo(e planner.Expr, n int64) planner.Expr {
	return textCall("lpad", e, &planner.Literal{Value: n, DataType: catalog.Integer}, textOf("x"))
}

// numberedSource answers exchange n with n numbered rows in one batch. Their key is
// the row's number modulo 200.
type numberedSource struct{}

func (numberedSource) OpenExchange(_ context.Context, s *planner.ExchangeSource) (Operator, error) {
	schema, batches := exectest.NumberedBy(columnar.BatchRows, int(s.Exchange), func(i int) int64 { return int64(i % 200) })
	return &exectest.Source{Output: schema, Batches: batches}, nil
}

var numberedSchema = vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.Text)

// withText is a program of numbered rows whose text is computed, and more operators.
func withText(rows int, text planner.Expr, more ...planner.Operator) []planner.Operator {
	s := numberedSchema
	return append([]planner.Operator{
		&planner.ExchangeSource{Exchange: planner.ExchangeID(rows), Schema: s},
		&planner.ProjectOp{Exprs: []planner.Expr{exectest.Column(s, 0), exectest.Column(s, 1), text}, Schema: s},
	}, more...)
}

// widePrograms work on texts of the given width.
func widePrograms(width int64) map[string][]planner.Operator {
	s := numberedSchema
	short := exectest.Column(s, 2)
	wide := paddedTo(short, width)
	constant := paddedTo(textOf("c"), width)
	less := func(a, b planner.Expr) planner.Expr {
		return &planner.Call{Func: "<", Args: []planner.Expr{a, b}, DataType: catalog.Boolean, Null: true}
	}
	aggregate := func(by []int, calls ...planner.AggCall) []planner.Operator {
		partial, final := aggtest.Stages(s, by, calls)
		return withText(wideRows, wide, partial, final)
	}
	join := func(kind planner.JoinKind, probe, build []planner.Operator, residual planner.Expr, on ...planner.JoinKey) []planner.Operator {
		return append(slices.Concat(probe, build),
			&planner.HashJoin{Kind: kind, On: on, Residual: residual, Build: planner.BuildRight, Schema: exectest.JoinOutput(kind, s, s)})
	}
	all, byText := withText(wideRows, wide), []planner.SortKey{{Column: 2}}
	residual := less(wide, paddedTo(exectest.Column(exectest.JoinSchema(s, s), 5), width))
	return map[string][]planner.Operator{
		"projection": withText(wideRows, wide, &planner.ExchangeSink{}),
		"constant":   withText(wideRows, constant, &planner.ExchangeSink{}),
		"case": withText(wideRows, &planner.Case{
			Whens: []planner.When{{Cond: less(exectest.Column(s, 0), exectest.Column(s, 1)), Then: constant}}, Else: short, DataType: catalog.Text,
		}),
		"concat":         withText(wideRows, textCall("concat_ws", constant, short, short)),
		"replace":        withText(wideRows, textCall("replace", short, textOf(" "), constant)),
		"regexp_replace": withText(wideRows, textCall("regexp_replace", short, textOf(" "), constant)),
		"filter":         withText(wideRows, short, &planner.FilterOp{Predicate: less(wide, paddedTo(textOf("text 200"), width))}),
		"sort":           withText(wideRows, wide, &planner.MergeSort{Keys: byText, Limit: -1}),
		"top-k":          withText(wideRows, wide, &planner.TopK{Keys: byText, K: 30}),
		"distinct":       aggregate([]int{2}),
		"max":            aggregate([]int{1}, planner.AggCall{Func: planner.Max, Arg: 2, DataType: catalog.Text, Name: "m"}),
		"string_agg": withText(wideRows, wide, &planner.CompleteAggregate{
			GroupBy: []int{0}, Schema: vectest.Schema(catalog.BigInt, catalog.Text),
			Calls: []planner.AggCall{{Func: planner.StringAgg, Arg: 2, Args: []int{2}, DataType: catalog.Text}},
		}),
		"window": withText(wideRows, wide, &planner.WindowOp{
			OrderBy: byText, Schema: vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.Text, catalog.Text),
			Calls: []planner.WindowCall{{Func: planner.Lag, Args: []int{2, 0, 2}, DataType: catalog.Text}},
		}),
		"join on text":      join(planner.InnerJoin, all, all, nil, planner.JoinKey{Left: 2, Right: 2}),
		"repeated build":    join(planner.InnerJoin, withText(4000, short), withText(10, wide), nil, planner.JoinKey{}),
		"repeated probe":    join(planner.LeftJoin, withText(10, wide), withText(4000, short), nil, planner.JoinKey{}),
		"unmatched build":   join(planner.FullJoin, withText(1, short), withText(30, wide), nil, planner.JoinKey{}),
		"join residual":     join(planner.LeftJoin, withText(wideRows, short), withText(wideRows, short), residual, planner.JoinKey{}),
		"join without keys": join(planner.InnerJoin, withText(2, short), withText(100, wide), residual),
	}
}

// runWide returns a program's rows without their padding, and the bytes of text in its
// largest batch.
func runWide(ctx context.Context, program []planner.Operator, env *Env) (rows []string, largest int, err error) {
	env.Exchanges = numberedSource{}
	op, err := Build(ctx, program, env)
	if err != nil {
		return nil, 0, err
	}
	defer op.Close()
	for {
		b, err := op.Next(ctx)
		if b == nil {
			slices.Sort(rows)
			return rows, largest, err
		}
		size := 0
		for i := range b.Rows() {
			at, text := vec.RowAt(b.Sel, i), ""
			for _, v := range b.Cols {
				if v.Type.ID() != arrow.STRING || v.IsNull(at) {
					text += fmt.Sprint(vectest.Cell(v, at), ",")
					continue
				}
				size += len(v.BytesAt(at))
				text += strings.ReplaceAll(strings.ReplaceAll(string(v.BytesAt(at)), padding, ""), "x", "") + ","
			}
			rows = append(rows, text)
		}
		largest = max(largest, size)
	}
}

var padding = strings.Repeat("x", 250)

// TestWideRows expects of wide rows the results of narrow ones, in bounded batches and
// bounded memory.
func TestWideRows(t *testing.T) {
	narrow := widePrograms(20)
	for name, program := range widePrograms(wideBytes) {
		t.Run(name, func(t *testing.T) {
			switch name {
			case "window", "join on text", "distinct", "max", "string_agg":
				testtier.LongSequential(t)
			}
			want, _, err := runWide(t.Context(), narrow[name], &Env{})
			if err != nil || len(want) == 0 {
				t.Fatalf("%d narrow rows, error %v", len(want), err)
			}
			env := &Env{Budget: NewBudget("query", wideBudget, nil), SpillDir: t.TempDir()}
			got, largest, err := runWide(t.Context(), program, env)
			if err != nil {
				t.Fatal(err)
			}
			vectest.EqualTexts(t, got, want)
			if largest > 2*vec.BatchBytes {
				t.Errorf("a batch has %d bytes", largest)
			}
			if peak := env.Budget.Peak(); peak < wideBytes || peak > wideBudget+3*textQuotaBytes {
				t.Errorf("%d bytes were accounted for", peak)
			}
			vectest.MustBeEmpty(t, env.Budget)
			mem.Register(env.Budget, mem.Spillers, 2)
			if n := mem.Limit(env.Budget)/mem.FairShare(env.Budget, mem.Spillers) - 2; n != 0 {
				t.Errorf("%d spillers are still registered", n)
			}
		})
	}
}

// TestOversizedValues expects an error before the value is allocated.
func TestOversizedValues(t *testing.T) {
	s := exectest.Column(numberedSchema, 2)
	for name, e := range map[string]planner.Expr{
		"lpad":           paddedTo(s, 1<<30),
		"concat":         textCall("concat", slices.Repeat([]planner.Expr{s}, 1000)...),
		"concat_ws":      textCall("concat_ws", slices.Repeat([]planner.Expr{s}, 1000)...),
		"replace":        textCall("replace", s, textOf("x"), s),
		"regexp_replace": textCall("regexp_replace", s, textOf(".*"), textOf(strings.Repeat(`\&`, 1000))),
	} {
		env := &Env{Budget: NewBudget("node", 100<<20, nil)}
		_, _, err := runWide(t.Context(), withText(10, paddedTo(s, wideBytes), withText(0, e)[1]), env)
		if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded || env.Budget.Peak() > textQuotaBytes {
			t.Errorf("%s: error %v after %d bytes", name, err, env.Budget.Peak())
		}
	}
}

func TestEvalInPieces(t *testing.T) {
	schema, batches := exectest.NumberedBy(wideRows, wideRows, func(int) int64 { return 0 })
	ev := vectest.Must(Compile(paddedTo(exectest.Column(schema, 2), wideBytes), schema))
	budget, rows := NewBudget("query", 0, nil), 0
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := EvalInPieces(ctx, budget, []*Evaluator{ev}, batches[0], func(b *columnar.Batch) error {
		if vec.RowAt(b.Sel, 0) != rows || b.Rows()*wideBytes > vec.BatchBytes {
			t.Errorf("after %d rows come rows %v", rows, b.Sel)
		}
		if rows += b.Rows(); rows > wideRows/2 {
			cancel()
		}
		return nil
	})
	if sqlstate.CodeOf(err) != sqlstate.QueryCanceled || rows == wideRows {
		t.Errorf("%d rows, error %v", rows, err)
	}
	vectest.MustBeEmpty(t, budget)
}
