package eval_test

import (
	"flag"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/evaltest"
	"skein/planner"
	"skein/sqlstate"
)

// Property tests draw the same cases in every run unless told otherwise.
func init() { _ = flag.Set("rapid.seed", "1") }

func int32Column(xs ...int32) *columnar.Vector {
	return &columnar.Vector{Type: catalog.Integer, Len: len(xs), Data: columnar.Bytes(xs)}
}

// TestGuards checks that conditions protect expressions that would fail.
func TestGuards(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Integer}, {Name: "b", Type: catalog.Integer}}, nil)
	batch := &columnar.Batch{Len: 4, Cols: []*columnar.Vector{int32Column(10, 20, 30, 1), int32Column(0, 5, 0, 2)}}
	a, b := columnNamed(schema, "a"), columnNamed(schema, "b")
	quotient := mustBind(t, "/", a, b)
	safe := mustBind(t, "<>", b, evaltest.Value(t, "integer:0"))
	big := mustBind(t, ">", quotient, evaltest.Value(t, "integer:1"))
	guarded := mustBind(t, "and", safe, big)
	run := func(e planner.Expr) *eval.Evaluator {
		ev, err := eval.Compile(e, schema)
		if err != nil {
			t.Fatal(err)
		}
		return ev
	}
	if got, err := run(guarded).Filter(batch, nil); err != nil || !slices.Equal(got, []int32{1}) {
		t.Errorf("filter: %v, %v", got, err)
	}
	if v, err := run(guarded).Eval(batch); err != nil || !slices.Equal(v.Data, []byte{0, 1, 0, 0}) {
		t.Errorf("eval: %v, %v", v, err)
	}
	orGuarded := mustBind(t, "or", mustBind(t, "not", safe), big)
	if got, err := run(orGuarded).Filter(batch, nil); err != nil || !slices.Equal(got, []int32{0, 1, 2}) {
		t.Errorf("or filter: %v, %v", got, err)
	}
	if v, err := run(orGuarded).Eval(batch); err != nil || !slices.Equal(v.Data, []byte{1, 1, 1, 0}) {
		t.Errorf("or eval: %v, %v", v, err)
	}
	guardedCase := &planner.Case{Whens: []planner.When{{Cond: safe, Then: quotient}}, Else: evaltest.Value(t, "integer:-1"), DataType: catalog.Integer}
	if v, err := run(guardedCase).Eval(batch); err != nil || !slices.Equal(columnar.Values[int32](v), []int32{-1, 4, -1, 0}) {
		t.Errorf("case: %v, %v", v, err)
	}
	first := mustBind(t, "coalesce", a, quotient)
	if _, err := run(first).Eval(batch); err != nil {
		t.Errorf("coalesce: %v", err)
	}
	if _, err := run(quotient).Eval(batch); sqlstate.CodeOf(err) != sqlstate.DivisionByZero {
		t.Errorf("unguarded: %v", err)
	}
	batch.Sel = []int32{1, 3}
	if _, err := run(quotient).Eval(batch); err != nil {
		t.Errorf("unselected rows failed: %v", err)
	}
}

// TestCaseOverText covers results that are assembled from several branches.
func TestCaseOverText(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Integer}}, nil)
	a := columnNamed(schema, "a")
	text := func(s string) *planner.Literal { return &planner.Literal{Value: s, DataType: catalog.Text} }
	e := &planner.Case{DataType: catalog.Text, Else: &planner.Literal{DataType: catalog.Null}, Whens: []planner.When{
		{Cond: mustBind(t, "=", a, evaltest.Value(t, "integer:1")), Then: text("one")},
		{Cond: mustBind(t, "=", a, evaltest.Value(t, "integer:2")), Then: mustBind(t, "||", text("t"), text("wo"))},
		{Cond: mustBind(t, "<", a, evaltest.Value(t, "integer:3")), Then: &planner.Cast{Arg: a, DataType: catalog.Text}},
	}}
	ev, err := eval.Compile(e, schema)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		v, err := ev.Eval(&columnar.Batch{Len: 4, Cols: []*columnar.Vector{int32Column(2, 9, 0, 1)}})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for i := range v.Len {
			got = append(got, evaltest.Show(v, i))
		}
		if want := []string{"text:two", "text:NULL", "text:0", "text:one"}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestInList(t *testing.T) {
	tests := []struct {
		arg    string
		list   []string
		negate bool
		want   string
	}{
		{"integer:1", []string{"integer:2", "integer:1"}, false, "boolean:true"},
		{"integer:3", []string{"integer:2", "integer:1"}, false, "boolean:false"},
		{"integer:3", []string{"integer:2", "integer:NULL"}, false, "boolean:NULL"},
		{"integer:2", []string{"integer:2", "integer:NULL"}, true, "boolean:false"},
		{"integer:3", []string{"integer:2", "integer:NULL"}, true, "boolean:NULL"},
		{"integer:3", []string{"integer:2"}, true, "boolean:true"},
		{"integer:NULL", []string{"integer:2"}, true, "boolean:NULL"},
		{"smallint:9", []string{"smallint:1", "smallint:2", "smallint:3", "smallint:4", "smallint:5", "smallint:6", "smallint:7", "smallint:8", "smallint:9"}, false, "boolean:true"},
		{"bigint:5", []string{"bigint:5"}, false, "boolean:true"},
		{"boolean:true", []string{"boolean:false"}, false, "boolean:false"},
		{"decimal(4,2):1.50", []string{"decimal(2,1):1.5"}, false, "boolean:true"},
		{"decimal(4,2):1.50", []string{"decimal(5,3):1.501"}, false, "boolean:false"},
		{"decimal(22,2):1.50", []string{"decimal(5,3):1.500"}, false, "boolean:true"},
		{"double precision:-0", []string{"double precision:0"}, false, "boolean:true"},
		{"real:NaN", []string{"real:NaN"}, false, "boolean:true"},
		{"text:b", []string{"text:a", "text:b"}, false, "boolean:true"},
		{"text:c", []string{"text:a", "text:b"}, true, "boolean:true"},
		{"date:2024-01-01", []string{"date:2024-01-01"}, false, "boolean:true"},
		{"interval:1 mon", []string{"interval:30 days"}, false, "boolean:true"},
		{"uuid:00000000-0000-0000-0000-000000000001", []string{"uuid:00000000-0000-0000-0000-000000000001"}, false, "boolean:true"},
	}
	for _, c := range tests {
		l := evaltest.Value(t, c.arg)
		in := &planner.InList{Negate: c.negate}
		for _, s := range c.list {
			in.List = append(in.List, evaltest.Value(t, s))
		}
		for _, dict := range []bool{false, true} {
			in.Arg = &planner.Column{Name: "c", DataType: l.DataType, Null: true}
			ev, err := eval.Compile(in, arrow.NewSchema([]arrow.Field{{Name: "c", Type: l.DataType}}, nil))
			if err != nil {
				t.Fatal(err)
			}
			b := &columnar.Batch{Len: 4, Cols: []*columnar.Vector{evaltest.ColumnOf(t, l, dict)}}
			v, err := ev.Eval(b)
			if err != nil {
				t.Fatal(err)
			}
			if got := evaltest.Show(v, 3); got != c.want {
				t.Errorf("%s in %v (negate %v): got %s, want %s", c.arg, c.list, c.negate, got, c.want)
			}
			evaltest.CheckFilter(t, ev, b, v)
		}
	}
}

// TestLogicTrees compares random boolean trees with three-valued logic.
func TestLogicTrees(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "x", Type: catalog.Boolean}, {Name: "y", Type: catalog.Boolean}, {Name: "z", Type: catalog.Boolean}}, nil)
	var tree func(t *rapid.T, depth int) (planner.Expr, func(row [3]int) int)
	tree = func(t *rapid.T, depth int) (planner.Expr, func(row [3]int) int) {
		if depth == 0 || rapid.IntRange(0, 4).Draw(t, "leaf") == 0 {
			k := rapid.IntRange(0, 3).Draw(t, "column")
			if k == 3 {
				return &planner.Literal{DataType: catalog.Boolean}, func([3]int) int { return 1 }
			}
			return &planner.Column{Index: k, DataType: catalog.Boolean, Null: true}, func(row [3]int) int { return row[k] }
		}
		l, fl := tree(t, depth-1)
		if rapid.IntRange(0, 3).Draw(t, "not") == 0 {
			return &planner.Call{Func: "not", Args: []planner.Expr{l}, DataType: catalog.Boolean, Null: true}, func(row [3]int) int { return 2 - fl(row) }
		}
		r, fr := tree(t, depth-1)
		// With 0 false, 1 NULL and 2 true, AND is the minimum and OR the maximum.
		op := rapid.SampledFrom([]string{"and", "or"}).Draw(t, "op")
		return &planner.Call{Func: op, Args: []planner.Expr{l, r}, DataType: catalog.Boolean, Null: true}, func(row [3]int) int {
			if op == "and" {
				return min(fl(row), fr(row))
			}
			return max(fl(row), fr(row))
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		e, oracle := tree(t, 4)
		rows := rapid.IntRange(1, 40).Draw(t, "rows")
		b := &columnar.Batch{Len: rows}
		values := make([][3]int, rows)
		for k := range 3 {
			v := &columnar.Vector{Type: catalog.Boolean, Len: rows, Data: make([]byte, rows), Valid: columnar.NewBitmap(rows)}
			for i := range rows {
				values[i][k] = rapid.IntRange(0, 2).Draw(t, "value")
				v.Data[i] = byte(values[i][k] / 2)
				if values[i][k] == 1 {
					columnar.ClearBit(v.Valid, i)
				}
			}
			b.Cols = append(b.Cols, v)
		}
		b.Sel = evaltest.DrawSel(t, rows)
		want := map[int32]string{}
		for i := range rows {
			if b.Sel == nil || slices.Contains(b.Sel, int32(i)) {
				want[int32(i)] = "boolean:" + []string{"false", "NULL", "true"}[oracle(values[i])]
			}
		}
		folded, err := eval.Fold(e)
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range []planner.Expr{e, folded} {
			ev, err := eval.Compile(x, schema)
			if err != nil {
				t.Fatal(err)
			}
			evaltest.RequireSameRows(t, ev, b, want, nil)
		}
	})
}

func TestPanicsBecomeErrors(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Integer}}, nil)
	ev, err := eval.Compile(mustBind(t, "+", columnNamed(schema, "a"), evaltest.Value(t, "integer:1")), schema)
	if err != nil {
		t.Fatal(err)
	}
	broken := &columnar.Batch{Len: 3, Cols: []*columnar.Vector{{Type: catalog.Integer, Len: 3}}}
	if _, err := ev.Eval(broken); sqlstate.CodeOf(err) != sqlstate.InternalError {
		t.Errorf("got %v", err)
	}
}

func TestCompileRejects(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Integer}}, nil)
	for name, e := range map[string]planner.Expr{
		"parameter":    &planner.Param{Ordinal: 1, DataType: catalog.Integer},
		"function":     &planner.Call{Func: "nosuch", DataType: catalog.Integer},
		"missing cast": &planner.Call{Func: "+", Args: []planner.Expr{evaltest.Value(t, "integer:1"), evaltest.Value(t, "bigint:1")}, DataType: catalog.BigInt},
		"column":       &planner.Column{Index: 1, DataType: catalog.Integer},
		"column type":  &planner.Column{Index: 0, DataType: catalog.Text},
		"bad literal":  &planner.Literal{Value: "x", DataType: catalog.Integer},
		"cast":         &planner.Cast{Arg: evaltest.Value(t, "date:2024-01-01"), DataType: catalog.Boolean},
	} {
		if _, err := eval.Compile(e, schema); err == nil {
			t.Errorf("%s: compiled", name)
		}
	}
}

func TestFold(t *testing.T) {
	date := &planner.Column{Name: "d", DataType: catalog.Date, Null: true}
	small := &planner.Column{Name: "s", DataType: catalog.SmallInt, Null: true}
	asStamp := &planner.Cast{Arg: date, DataType: catalog.Timestamp}
	lit := func(s string) planner.Expr { return evaltest.Value(t, s) }
	yes, no := lit("boolean:true"), lit("boolean:false")
	isNull := mustBind(t, "is null", date)
	tests := []struct {
		in   planner.Expr
		want planner.Expr
	}{
		{mustBind(t, "+", lit("integer:1"), lit("integer:2")), lit("integer:3")},
		{mustBind(t, "<=", asStamp, mustBind(t, "-", lit("date:1998-12-01"), lit("interval:90 days"))), mustBind(t, "<=", date, lit("date:1998-09-02"))},
		{mustBind(t, "<", asStamp, lit("timestamp(6):1998-12-01 12:00:00")), mustBind(t, "<=", date, lit("date:1998-12-01"))},
		{mustBind(t, ">", lit("timestamp(6):1998-12-01 00:00:00"), asStamp), mustBind(t, "<", date, lit("date:1998-12-01"))},
		{mustBind(t, ">=", asStamp, lit("timestamp(6):1998-12-01 12:00:00")), mustBind(t, ">", date, lit("date:1998-12-01"))},
		{mustBind(t, "=", asStamp, lit("timestamp(6):1998-12-01 12:00:00")), nil},
		{mustBind(t, "=", small, lit("integer:5")), mustBind(t, "=", small, lit("smallint:5"))},
		{mustBind(t, "=", small, lit("integer:70000")), nil},
		{mustBind(t, "/", lit("integer:1"), lit("integer:0")), nil},
		{mustBind(t, "and", yes, isNull), isNull},
		{mustBind(t, "and", isNull, no), no},
		{mustBind(t, "or", isNull, yes), yes},
		{mustBind(t, "or", no, no), no},
		{&planner.Case{Whens: []planner.When{{Cond: no, Then: lit("integer:1")}, {Cond: yes, Then: lit("integer:2")}}, Else: lit("integer:3"), DataType: catalog.Integer}, lit("integer:2")},
		{&planner.InList{Arg: lit("integer:1"), List: []*planner.Literal{evaltest.Value(t, "integer:1")}}, yes},
		{&planner.Cast{Arg: lit("text:2024-01-01"), DataType: catalog.Date}, lit("date:2024-01-01")},
		{&planner.Cast{Arg: lit("text:nope"), DataType: catalog.Date}, nil},
	}
	for _, c := range tests {
		want := c.want
		if want == nil {
			want = c.in
		}
		got, err := eval.Fold(c.in)
		if err != nil {
			t.Fatal(err)
		}
		if got.String() != want.String() || !arrow.TypeEqual(got.Type(), c.in.Type()) {
			t.Errorf("%s folds to %s, want %s", c.in, got, want)
		}
	}
}
