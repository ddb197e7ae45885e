package logical_test

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestExprString(t *testing.T) {
	a := &logical.Column{Index: 0, Name: "a", DataType: catalog.BigInt}
	b := &logical.Column{Index: 1, Name: "B c", DataType: catalog.BigInt}
	p := &logical.Column{Index: 2, Name: "p", DataType: catalog.Boolean}
	op := func(name string, args ...logical.Expr) logical.Expr {
		return plantest.TypedCall(catalog.BigInt, name, args...)
	}
	of := func(v any, dt arrow.DataType) logical.Expr { return &logical.Literal{Value: v, DataType: dt} }
	zoned, _ := catalog.TimestampOf(3, true)
	for _, c := range []struct {
		e    logical.Expr
		want string
	}{
		{a, "a"}, {b, `"B c"`}, {&logical.Column{Index: 4}, "#4"}, {&logical.Param{Ordinal: 3}, "$3"},
		{op("+", a, op("*", a, plantest.Lit(2))), "a + a * 2"},
		{op("*", a, op("+", a, plantest.Lit(2))), "a * (a + 2)"},
		{op("-", op("-", a, plantest.Lit(1)), plantest.Lit(2)), "a - 1 - 2"},
		{op("-", a, op("-", plantest.Lit(1), plantest.Lit(2))), "a - (1 - 2)"},
		{op("-", a, plantest.Lit(-1)), "a - -1"},
		{op("-", plantest.Lit(-1)), "-(-1)"},
		{op("-", op("+", a, a)), "-(a + a)"},
		{plantest.Call("and", p, plantest.Call("or", p, p)), "p and (p or p)"},
		{plantest.Call("or", plantest.Call("and", p, p), p), "p and p or p"},
		{plantest.Call("or", p, plantest.Call("or", p, p)), "p or p or p"},
		{plantest.Call("and", p, p, p), "p and p and p"},
		{plantest.Call("not", plantest.Call("=", a, plantest.Lit(1))), "not a = 1"},
		{plantest.Call("not", plantest.Call("and", p, p)), "not (p and p)"},
		{plantest.Call("=", plantest.Call("not", p), p), "(not p) = p"},
		{plantest.Call("=", plantest.Call("=", a, a), p), "(a = a) = p"},
		{plantest.Call("is null", op("+", a, a)), "a + a is null"},
		{plantest.Call("is not null", plantest.Call("is null", a)), "(a is null) is not null"},
		{plantest.Call("like", b, plantest.Lit("x%'y")), `"B c" like 'x%''y'`},
		{plantest.Call("not", plantest.Call("like", b, plantest.Lit("x"))), `not "B c" like 'x'`},
		{&logical.InList{Arg: op("+", a, a), List: []*logical.Literal{plantest.Lit(1), plantest.Lit(nil)}}, "a + a in (1, null)"},
		{&logical.InList{Arg: plantest.Call("=", a, a), List: []*logical.Literal{plantest.Lit(true)}, Negate: true}, "(a = a) not in (true)"},
		{&logical.Cast{Arg: op("+", a, a), DataType: catalog.Decimal(10, 2)}, "cast(a + a as decimal(10,2))"},
		{&logical.Case{Whens: []logical.When{{Cond: p, Then: a}, {Cond: p, Then: plantest.Lit(1)}}, Else: plantest.Lit(nil), DataType: catalog.BigInt}, "case when p then a when p then 1 else null end"},
		{op("substring", b, plantest.Lit(1), plantest.Lit(2)), `substring("B c", 1, 2)`},
		{op("now"), "now()"},
		{of(int64(9204), catalog.Date), "date '1995-03-15'"},
		{of(int64(3_661_000_001), catalog.Time), "time '01:01:01.000001'"},
		{of(int64(1_000_000), catalog.Timestamp), "timestamp '1970-01-01 00:00:01'"},
		{of(int64(1_500), zoned), "timestamptz '1970-01-01 00:00:01.5Z'"},
		{of(decimal128.FromI64(-105), catalog.Decimal(5, 2)), "-1.05"},
		{op("-", of(decimal128.FromI64(-105), catalog.Decimal(5, 2))), "-(-1.05)"},
		{of(1.5, catalog.Double), "1.5"},
		{of([]byte{1, 255}, catalog.Bytea), `'\x01ff'`},
		{of(make([]byte, 16), catalog.UUID), "uuid '00000000-0000-0000-0000-000000000000'"},
		{of(arrow.MonthDayNanoInterval{Months: 1, Days: 2, Nanoseconds: 1500000000}, catalog.Interval), "interval '1 months 2 days 1.5 seconds'"},
	} {
		if got := c.e.String(); got != c.want {
			t.Errorf("%s, want %s", got, c.want)
		}
	}
}

func TestNullability(t *testing.T) {
	plain := &logical.Column{DataType: catalog.BigInt}
	null := &logical.Column{DataType: catalog.BigInt, Null: true}
	for _, c := range []struct {
		e    logical.Expr
		want bool
	}{
		{plain, false}, {null, true}, {plantest.Lit(1), false}, {plantest.Lit(nil), true}, {&logical.Param{}, true},
		{&logical.Cast{Arg: plain}, false}, {&logical.Cast{Arg: null}, true},
		{&logical.InList{Arg: plain, List: []*logical.Literal{plantest.Lit(1)}}, false},
		{&logical.InList{Arg: plain, List: []*logical.Literal{plantest.Lit(nil)}}, true},
		{&logical.InList{Arg: null, List: []*logical.Literal{plantest.Lit(1)}}, true},
		{&logical.Case{Whens: []logical.When{{Cond: plantest.Lit(true), Then: plain}}, Else: plantest.Lit(1)}, false},
		{&logical.Case{Whens: []logical.When{{Cond: plantest.Lit(true), Then: plain}}, Else: plantest.Lit(nil)}, true},
		{&logical.Case{Whens: []logical.When{{Cond: plantest.Lit(true), Then: null}}, Else: plantest.Lit(1)}, true},
		{logical.And(plantest.Call("=", null, plain), plantest.Lit(true)), true},
		{logical.Equal(plain, plain), false},
	} {
		if got := c.e.Nullable(); got != c.want {
			t.Errorf("%s nullable: %t", c.e, got)
		}
	}
	if logical.And() != nil || logical.Or(nil, plantest.Lit(true)).String() != "true" {
		t.Error("empty connectives")
	}
}
