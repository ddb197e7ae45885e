package frames

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

func call(name string, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: catalog.Boolean}
}

func constant(value any, dt arrow.DataType) *planner.Literal {
	return &planner.Literal{Value: value, DataType: dt}
}

func printed(c *condition) string {
	if c == nil {
		return "all"
	}
	if c.Args == nil {
		return strings.TrimSpace(fmt.Sprintf("#%d %s %s", c.Column, c.Op, strings.Join(c.Values, ",")))
	}
	var parts []string
	for _, arg := range c.Args {
		parts = append(parts, printed(arg))
	}
	return "(" + strings.Join(parts, " "+c.Op+" ") + ")"
}

func TestConditionsAcceptTheRowsOfTheirFilters(t *testing.T) {
	seconds, millis := &arrow.TimestampType{Unit: arrow.Second}, &arrow.TimestampType{Unit: arrow.Millisecond}
	column := func(i int, dt arrow.DataType) planner.Expr { return &planner.Column{Index: i, DataType: dt} }
	cast := func(e planner.Expr, dt arrow.DataType) planner.Expr { return &planner.Cast{Arg: e, DataType: dt} }
	n, s, at, x := column(0, catalog.BigInt), column(1, catalog.Text), column(2, millis), column(3, catalog.Double)
	three := constant(int64(3), catalog.BigInt)
	known, unknown := call("=", n, three), call(">", x, constant(1.0, catalog.Double))
	deep := known
	for range maxConditionDepth {
		deep = call("or", known, call("and", unknown, deep))
	}
	for i, c := range []struct {
		filter planner.Expr
		want   string
	}{
		{call("<", three, n), "#5 > 3"},
		{call("and", unknown, call("and", known, call("is null", x))), "(#5 in 3 and #8 is null)"},
		{call("or", known, unknown), "all"},
		{call("not", call("and", known, unknown)), "all"},
		{call("is not distinct from", n, constant(nil, catalog.BigInt)), "all"},
		{&planner.InList{Arg: n, List: []*planner.Literal{three, three}, Negate: true}, "#5 not in 3,3"},
		{call("<", cast(n, catalog.Decimal(20, 1)), constant(decimal128.FromI64(35), catalog.Decimal(20, 1))), "#5 < 7/2"},
		{call("<", cast(n, catalog.Double), constant(0.5, catalog.Double)), "#5 < 1/2"},
		{call("=", cast(n, catalog.Double), constant(float64(maxExactDouble), catalog.Double)), "all"},
		{call("<", cast(n, catalog.Double), constant(math.NaN(), catalog.Double)), "all"},
		{call("=", cast(n, catalog.Real), constant(3.0, catalog.Real)), "all"},
		{call("=", cast(s, catalog.BigInt), three), "all"},
		{call("like", s, constant("ab_c%", catalog.Text)), "#6 prefix ab"},
		{call("like", constant("ab", catalog.Text), s), "all"},
		{call("=", s, constant("\xff", catalog.Text)), "all"},
		{call(">=", at, constant(int64(-1500), millis)), "#7 >= -3/2"},
		{call("=", cast(at, seconds), constant(int64(1), seconds)), "all"},
		{call("<", at, constant(int64(coltype.InfiniteTimestamp), millis)), "all"},
		{call("=", cast(at, catalog.Date), constant(int64(1), catalog.Date)), "(#7 >= 86400 and #7 < 172800)"},
		{call("<>", cast(at, catalog.Date), constant(int64(1), catalog.Date)), "all"},
		{deep, "all"},
	} {
		if got := printed(conditionOf(c.filter, []int{5, 6, 7, 8})); got != c.want {
			t.Errorf("filter %d has the condition %s, want %s", i, got, c.want)
		}
	}
}

func TestALongConditionIsLeftOut(t *testing.T) {
	list := slices.Repeat([]*planner.Literal{constant("a", catalog.Text)}, maxConditionBytes/4)
	filter := &planner.InList{Arg: &planner.Column{DataType: catalog.Text}, List: list}
	if needs := needsOf([]int{2}, filter, planner.FileDemand{}); needs.Where != nil || !slices.Equal(needs.Columns, []int{2}) {
		t.Fatal(needs.Where != nil, needs.Columns)
	}
}

func TestOnlyALazyFrameHearsOfScans(t *testing.T) {
	eager, lazy := replyOf(t, `{"rows": 1}`), replyOf(t, `{"rows": 1, "lazy": true}`)
	refusal := replyOf(t, `{"error": "no", "sqlstate": "55000"}`)
	socket := serve(t, func(q request) []byte {
		switch scan, _ := json.Marshal(q.Scan); {
		case q.Frame == "eager" && q.Scan == nil:
			return eager
		case q.Frame == "lazy" && (q.Scan == nil || string(scan) == `{"columns":[1],"rows":4}`):
			return lazy
		}
		return refusal
	})
	announce := func(name string, rows int64) error {
		frame, _, err := Describe(t.Context(), socket, name)
		if err != nil {
			t.Fatal(err)
		}
		return frame.Announce(t.Context(), []int{1}, nil, planner.FileDemand{Rows: rows})
	}
	if a, b, c := announce("eager", 4), announce("lazy", 4), announce("lazy", 5); a != nil || b != nil || sqlstate.CodeOf(c) != "55000" {
		t.Fatal(a, b, c)
	}
}
