package monotonic_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/exec/monotonic"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/bind"
)

// clockChanges has instants at which the clocks of a zone jump.
var clockChanges = map[string][]string{
	"UTC":                 {"2026-01-31T00:00:00Z", "2024-03-30T00:00:00Z", "1970-01-01T00:00:00Z", "0001-01-01T00:00:00Z"},
	"Europe/Berlin":       {"2026-03-29T01:00:00Z", "2026-10-25T01:00:00Z", "2026-09-25T00:00:00Z", "2040-12-31T00:00:00Z"},
	"America/St_Johns":    {"2009-11-01T02:31:00Z", "2009-03-08T03:31:00Z"}, // from 00:01 back into the month before
	"America/Sao_Paulo":   {"2018-11-04T03:00:00Z", "2019-02-17T02:00:00Z"}, // no midnight
	"America/Juneau":      {"1867-10-19T00:31:13Z"},                         // a day twice
	"Pacific/Apia":        {"2011-12-30T10:00:00Z", "9999-12-31T10:00:00Z"}, // a day left out
	"Australia/Lord_Howe": {"2026-04-04T15:00:00Z", "2026-10-03T15:30:00Z"}, // by half an hour
}

const timeFunctions = `x::date; x::timestamp; x::timestamptz; x::timestamp(0); x::text; x::timestamp::time;
	x::date + 3; date '2026-01-01' - x::date;
	date_trunc('day', x); date_trunc('hour', x); date_trunc('minute', x); date_trunc('month', x); date_trunc('week', x)::date;
	date_bin('7 minutes', x::timestamptz, '2001-01-01'); time_bucket(interval '1 month', x);
	time_bucket(interval '1 day', x, interval '2 hours');
	time_bucket(interval '1 day', x::timestamptz, 'ZONE'); time_bucket(interval '5 hours', x::timestamptz, 'ZONE');
	extract(year FROM x); extract(month FROM x); extract(day FROM x); extract(dow FROM x); extract(isodow FROM x); extract(week FROM x);
	extract(epoch FROM x); floor(extract(epoch FROM x) / 3600); date_part('hour', x); date_part('doy', x); year(x); day(x); epoch_ms(x);
	x AT TIME ZONE 'ZONE'; (x AT TIME ZONE 'UTC' AT TIME ZONE 'ZONE')::date; x AT TIME ZONE INTERVAL '3 hours'; last_day(x);
	x + interval '1 month'; x - interval '1 month 1 day 1 hour'; interval '1 day' + x; x - interval '90 minutes';
	timestamptz '2026-01-01' - x; extract(epoch FROM x - timestamptz '2026-01-01'); date_diff('day', x, timestamptz '2026-01-01');
	date_diff('hour', timestamptz '2026-01-01', x); to_char(x, 'YYYY-MM'); to_char(x, 'yyyymmdd hh24:mi'); strftime(x, '%Y-%m-%dT%H')`

const numberFunctions = `x + 1; 5 - x; -x; x * 3; x * -2.5; x / 7; x / -0.3; (x + 2) / 3 * 2; floor(x); ceil(x / 10.0); round(x); trunc(x);
	round(x::numeric, -1); x::int; x::smallint; x::real; x::float8; x::numeric / 3; x::numeric(12, 1); abs(x - 3);
	sqrt(x); ln(x); exp(x / 100);
	to_timestamp(x)::date; coalesce(x, 0) + 1; timestamptz 'epoch' + x * interval '1 second'`

// function binds an expression of a column x.
func function(t *testing.T, text string, dt arrow.DataType, zone string, rules catalog.NumericRules) planner.Expr {
	table := &catalog.Table{Columns: []catalog.Column{{Name: "x", Type: dt, Nullable: true}}}
	index := catalog.Index{Parts: []string{"(" + strings.ReplaceAll(text, "ZONE'", zone+"'") + ")"}, Zone: zone, NumericRules: rules}
	bound, err := bind.BindIndex(t.Context(), table, index)
	if err != nil {
		t.Fatalf("%s of %s: %v", text, dt, err)
	}
	return vectest.Must(eval.Fold(bound.Parts[0]))
}

// checkRanges compares f with some of its own results, in random ranges of ascending values. No range that is ruled out
// may have a match or, unless it is open, an error. It returns the number of those ranges.
func checkRanges(t *testing.T, r *rand.Rand, f planner.Expr, dt arrow.DataType, values []any) (ruledOut int) {
	x := monotonic.Variable(0, dt)
	results := monotonic.NewFormula(f, x)
	result := func() *planner.Literal {
		return &planner.Literal{Value: results.Of(values[r.IntN(len(values))]), DataType: f.Type()}
	}
	conds := []planner.Expr{&planner.InList{Arg: f, List: []*planner.Literal{result(), result(), result()}}}
	for op := range strings.FieldsSeq("= <> < <= > >=") {
		conds = append(conds, monotonic.Call(op, catalog.Boolean, f, result()))
	}
	for _, cond := range conds {
		test, holds := monotonic.RangeTest(cond), monotonic.NewFormula(monotonic.Call("is true", catalog.Boolean, cond), x)
		if test == nil {
			continue
		}
		outcomes := make([]any, len(values))
		for i, v := range values {
			outcomes[i] = holds.Of(v)
		}
		for range 12 {
			from := r.IntN(len(values))
			to := from + r.IntN(min(len(values)-from, 2<<r.IntN(6)))
			low, high := values[from], values[to]
			switch r.IntN(8) {
			case 0:
				from, low = 0, nil
			case 1:
				to, high = len(values)-1, nil
			}
			if some, _ := test.Holds(low, high); some {
				continue
			}
			ruledOut++
			for i := from; i <= to; i++ {
				if outcomes[i] == true || outcomes[i] == nil && low != nil && high != nil {
					t.Fatalf("%s is ruled out from %v to %v, but is %v at %v", cond, low, high, outcomes[i], values[i])
				}
			}
		}
	}
	return ruledOut
}

// timesAround returns ascending values of a type that are dense at a change of the clocks, and both infinities.
func timesAround(r *rand.Rand, dt arrow.DataType, zone, change string) []any {
	at := vectest.Must(time.Parse(time.RFC3339, change))
	if dt == catalog.Timestamp {
		_, offset := at.In(vectest.Must(time.LoadLocation(zone))).Zone()
		at = at.Add(time.Duration(offset) * time.Second)
	}
	values := []any{-coltype.Infinity(dt), coltype.Infinity(dt)}
	for i := range 30 {
		spread := []int64{2, 90e6, 4000e6, 30 * 3600e6, 30 * 3600e6, 400 * 86400e6}[i%6]
		micros := at.UnixMicro() + r.Int64N(2*spread) - spread
		if dt == catalog.Date {
			micros /= 86400e6
		}
		values = append(values, micros)
	}
	slices.SortFunc(values, func(a, b any) int { return monotonic.Compare(dt, a, b) })
	return values
}

func TestFunctionsOfTimesLoseNoRow(t *testing.T) {
	r, types := rand.New(rand.NewPCG(1, 1)), []arrow.DataType{catalog.TimestampTZ, catalog.Timestamp, catalog.Date}
	if testtier.Reduced(t) {
		types = types[:1]
	}
	for text := range strings.SplitSeq(timeFunctions, ";") {
		for _, dt := range types {
			ruledOut := 0
			for i, zone := range slices.Sorted(maps.Keys(clockChanges)) {
				f := function(t, text, dt, zone, []catalog.NumericRules{catalog.SkeinNumerics, catalog.PostgreSQLNumerics}[i%2])
				if column, _ := monotonic.ChainOf(f); column == nil {
					t.Errorf("%s is not known to be monotonic", f)
				}
				for _, change := range clockChanges[zone] {
					ruledOut += checkRanges(t, r, f, dt, timesAround(r, dt, zone, change))
				}
			}
			if ruledOut == 0 {
				t.Errorf("%s of %s rules out no range", text, dt)
			}
		}
	}
}

// numbersOf returns ascending values of a type, with its extremes.
func numbersOf(r *rand.Rand, dt arrow.DataType) (values []any) {
	texts := strings.Fields(`NaN Infinity -Infinity 0 -0 1 1.000000000000000000000000001 0.99999999999999999999999 1e308 -1e308
		2147483647 -2147483648 9223372036854775807 -9223372036854775808`)
	for range 15 {
		texts = append(texts, fmt.Sprint(r.IntN(60)-20), fmt.Sprintf("%.3f", r.NormFloat64()*math.Pow(10, float64(r.IntN(7)))))
	}
	for _, text := range texts {
		if v := monotonic.Converted(&planner.Literal{Value: text, DataType: catalog.Text}, dt); v != nil {
			values = append(values, v)
		}
	}
	slices.SortFunc(values, func(a, b any) int { return monotonic.Compare(dt, a, b) })
	return values
}

func TestFunctionsOfNumbersLoseNoRow(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	types := []arrow.DataType{
		catalog.Integer, catalog.BigInt, catalog.Real, catalog.Double, catalog.Decimal(12, 2), catalog.Decimal(30, 4), coltype.Numeric,
	}
	for text := range strings.SplitSeq(numberFunctions, ";") {
		ruledOut := 0
		for _, dt := range types {
			for _, rules := range []catalog.NumericRules{catalog.SkeinNumerics, catalog.PostgreSQLNumerics} {
				f := function(t, text, dt, "Europe/Berlin", rules)
				ruledOut += checkRanges(t, r, f, dt, numbersOf(r, dt)) + checkRanges(t, r, f, dt, numbersOf(r, dt))
			}
		}
		if ruledOut == 0 {
			t.Errorf("%s rules out no range", text)
		}
	}
}

// A historical scan has the type from before a widening, and may get bounds from after it.
func TestBoundsBeyondTheTypeAreOpen(t *testing.T) {
	for _, dt := range []arrow.DataType{catalog.SmallInt, catalog.Integer, catalog.Decimal(5, 1), catalog.Decimal(20, 1)} {
		for _, text := range []string{"x * 1000", "x::bigint", "x + 0.00001", "-x"} {
			f := function(t, text, dt, "UTC", catalog.SkeinNumerics)
			seven, results := monotonic.Converted(&planner.Literal{Value: "7", DataType: catalog.Text}, dt), monotonic.NewFormula(f, monotonic.Variable(0, dt))
			test := monotonic.RangeTest(monotonic.Call("=", catalog.Boolean, f, &planner.Literal{Value: results.Of(seven), DataType: f.Type()}))
			for bits := 33; bits < 60; bits++ {
				var above, below any = int64(1) << bits, int64(-1) << bits
				if catalog.PhysicalType(dt).ID() == arrow.DECIMAL128 {
					above, below = decimal128.New(1<<bits, 0), decimal128.New(-1<<bits, 0)
				}
				for _, ends := range []struct{ low, high any }{{seven, above}, {below, seven}, {below, above}} {
					if some, all := test.Holds(ends.low, ends.high); !some || all {
						t.Fatalf("%s of %s from %v to %v: some is %t, and all is %t", text, dt, ends.low, ends.high, some, all)
					}
				}
			}
		}
	}
}

func TestFunctionsWithoutOrderHaveNoTest(t *testing.T) {
	for dt, texts := range map[arrow.DataType]string{
		catalog.Integer: "x % 7; 100 / x; x * x; x * 0; x::text; sin(x); x + 'NaN'::float8; round(15.5, x); coalesce(nullif(x, 3), 0)",
		catalog.TimestampTZ: `to_char(x, 'YYYY-DD'); to_char(x, 'YYYY-FMMM'); to_char(x, 'YYYY-MM-DD HH'); strftime(x, '%Y%M');
			extract(timezone FROM x); date_bin('1 hour', '2020-01-01', x); time_bucket(interval '1 hour', x, interval '1 month')`,
	} {
		for text := range strings.SplitSeq(texts, ";") {
			if column, _ := monotonic.ChainOf(function(t, text, dt, "Europe/Berlin", catalog.SkeinNumerics)); column != nil {
				t.Errorf("%s is taken to be monotonic", text)
			}
		}
	}
}
