package eval_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

func bigint(n int64) planner.Expr { return &planner.Literal{Value: n, DataType: catalog.BigInt} }

func textLiteral(s string) *planner.Literal {
	return &planner.Literal{Value: s, DataType: catalog.Text}
}

var element = &planner.Call{Func: planner.ElementFunc, DataType: catalog.BigInt, Null: true}

// mapped is the list of a body's results for the elements of a list.
func mapped(list, body planner.Expr) planner.Expr {
	return &planner.Call{Func: planner.MapFunc, Args: []planner.Expr{list, body}, DataType: arrow.ListOf(body.Type())}
}

// evalRows returns the bigints that e yields for the numbers below rows, and the most memory that it has charged.
func evalRows(t *testing.T, e planner.Expr, rows, maxValue int) (results []int64, peak int64, err error) {
	numbers := make([]int64, rows)
	for i := range numbers {
		numbers[i] = int64(i)
	}
	ev := vectest.Must(eval.Compile(&planner.Cast{Arg: e, DataType: catalog.BigInt}, vectest.Schema(catalog.BigInt)))
	quota := &kernel.TextQuota{Budget: mem.NewBudget("query", 0, nil), MaxValue: maxValue}
	eval.SetQuota(quota, ev)
	var cursor vec.BatchCursor
	cursor.Reset(&columnar.Batch{Len: rows, Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(numbers)}}})
	for cursor.Left() > 0 && err == nil {
		err = quota.Run(t.Context(), &cursor, func(b *columnar.Batch) error {
			v, err := ev.Eval(b)
			for i := 0; err == nil && i < b.Rows(); i++ {
				results = append(results, kernel.At[int64](v, vec.RowAt(b.Sel, i)))
			}
			return err
		})
	}
	quota.Close()
	vectest.MustBeEmpty(t, quota.Budget)
	return results, quota.Budget.Peak(), err
}

func TestLargeValuesThatFitOneByOne(t *testing.T) {
	const maxValue = 2 << 20
	call := func(name string, args ...planner.Expr) planner.Expr { return mustBind(t, name, args...) }
	row := &planner.Column{Name: "row", DataType: catalog.BigInt}
	long := func(n planner.Expr) planner.Expr { return call("range", call("+", n, bigint(20_000))) }
	total := func(list planner.Expr) planner.Expr { return call("list_sum", list) }
	length := func(list planner.Expr) planner.Expr { return call("cardinality", list) }
	for name, c := range map[string]struct {
		e    planner.Expr
		rows int
		want func(row int64) int64
	}{
		"a list for each element": {total(mapped(call("range", bigint(200)), length(long(element)))), 1,
			func(int64) int64 { return 200*20_000 + 199*100 }},
		"the same in several rows": {total(mapped(call("range", call("*", row, bigint(50))), length(long(element)))), 4,
			func(row int64) int64 { return 50*row*20_000 + 25*row*(50*row-1) }},
		"nested loops": {total(mapped(call("range", bigint(40)), length(mapped(long(element), call("+", element, bigint(1)))))), 1,
			func(int64) int64 { return 40*20_000 + 39*20 }},
		"a list of lists in each row": {length(mapped(call("range", call("+", row, bigint(1))), call("range", bigint(2000)))), 100,
			func(row int64) int64 { return 2000 * (row + 1) }},
		"a constant that wins in each row": {call("length", call("greatest", textLiteral(strings.Repeat("x", 100_000)), &planner.Cast{Arg: row, DataType: catalog.Text})), 200,
			func(int64) int64 { return 100_000 }},
	} {
		got, peak, err := evalRows(t, c.e, c.rows, maxValue)
		if err != nil || len(got) != c.rows || peak > 8*maxValue {
			t.Errorf("%s: %d rows with %d bytes, error %v", name, len(got), peak, err)
		}
		for i, n := range got {
			if want := c.want(int64(i)); n != want {
				t.Errorf("%s: row %d is %d, want %d", name, i, n, want)
			}
		}
	}
}

func TestLambdaStopsAtTheLimitOfAValue(t *testing.T) {
	const maxValue = 2 << 20
	outer := mustBind(t, "range", bigint(30_000))
	for name, body := range map[string]planner.Expr{
		"constant": outer,
		"varying":  mustBind(t, "range", mustBind(t, "+", element, bigint(30_000))),
		"nested":   mapped(mustBind(t, "range", mustBind(t, "+", element, bigint(100))), outer),
	} {
		_, peak, err := evalRows(t, mustBind(t, "cardinality", mapped(outer, body)), 1, maxValue)
		if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded || peak > 5*maxValue {
			t.Errorf("%s: error %v after %d bytes", name, err, peak)
		}
	}
}

// A total function may run on a whole dictionary, but not if each entry yields a long text.
func TestDictionaryWithLongResults(t *testing.T) {
	const entries, length = 500, 100_000
	dict, codes := vectest.Must(columnar.NewBuilder(catalog.Text)), make([]int32, entries)
	for i := range codes {
		codes[i] = int32(i)
		_ = dict.AppendBytes([]byte(strings.Repeat("y", i)))
	}
	column := &planner.Column{Name: "c", DataType: catalog.Text}
	ev := vectest.Must(eval.Compile(mustBind(t, "ltrim", textLiteral(strings.Repeat("x", length)), column), vectest.Schema(catalog.Text)))
	b := &columnar.Batch{Len: entries, Sel: []int32{7}, Cols: []*columnar.Vector{{Type: catalog.Text, Len: entries, Codes: codes, Dict: dict.Finish()}}}
	for range 2 { // The second batch of a dictionary fills the cache.
		if v, err := ev.Eval(b); err != nil || v.Dict != nil || len(v.BytesAt(7)) != length {
			t.Fatalf("the result has a dictionary or another length, error %v", err)
		}
	}
}

// Each call would otherwise keep the index of the document.
func TestWorkingMemoryEndsWithALargeValue(t *testing.T) {
	document := textLiteral("[" + strings.Repeat("1,", 300_000) + "1]")
	count := mustBind(t, "json_array_length", &planner.Cast{Arg: document, DataType: catalog.JSON})
	_, once, _ := evalRows(t, count, 1, 0)
	got, peak, err := evalRows(t, mustBind(t, "greatest", slices.Repeat([]planner.Expr{count}, 4)...), 1, 0)
	if err != nil || got[0] != 300_001 || once < 12*300_000 || peak > 2*once {
		t.Errorf("got %v, error %v; one call charges %d bytes, and four %d", got, err, once, peak)
	}
}

func TestFolderBoundsAllConstants(t *testing.T) {
	parameter := textLiteral(strings.Repeat("x", 500_000))
	for name, e := range map[string]planner.Expr{
		"computed": mustBind(t, "repeat", textLiteral("x"), &planner.Literal{Value: int64(500_000), DataType: catalog.Integer}),
		"copied":   mustBind(t, "upper", parameter),
	} {
		var folder eval.Folder
		folder.AllowFor([]*planner.Literal{parameter, nil})
		folds := func(e planner.Expr) bool {
			_, literal := vectest.Must(folder.Fold(e)).(*planner.Literal)
			return literal
		}
		n := 0
		for n < 100 && folds(e) {
			n++
		}
		if n < 30 || n > 50 || !folds(mustBind(t, "md5", parameter)) {
			t.Errorf("%s: %d values were folded, or a short one was not", name, n)
		}
	}
}

func TestLongLoopsOverConstantsEnd(t *testing.T) {
	ten := vectest.Must(eval.Const(mustBind(t, "range", bigint(10))))
	var e planner.Expr = element
	for range 12 { // Each list depends on the outer element, so the work is 10^12.
		list := mustBind(t, "range", element, mustBind(t, "+", element, bigint(10)))
		e = mustBind(t, "list_max", mapped(list, e))
	}
	e = mapped(ten, e)
	if _, folded := vectest.Must(eval.Fold(e)).(*planner.Literal); folded {
		t.Error("the loop was folded")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := eval.ConstUntil(ctx, e); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("error %v", err)
	}
}
