package reuse

import (
	"encoding/binary"
	"math"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/exec/querycache"
	_ "skein/internal/exec/scalar/families"
	"skein/planner"
)

// A new field of a plan may change its result. Encode it or refuse it, and then list it here.
func TestKeysKnowEveryField(t *testing.T) {
	for typ, want := range map[reflect.Type]string{
		reflect.TypeFor[planner.TabletScan]():       "Table Tablet Projection Filter Ranges Share Peers Keys InOrder",
		reflect.TypeFor[planner.FilterOp]():         "Predicate",
		reflect.TypeFor[planner.ProjectOp]():        "Exprs Schema",
		reflect.TypeFor[planner.HashJoin]():         "Strategy Kind On Residual Nearest Build Schema",
		reflect.TypeFor[planner.JoinKey]():          "Left Right NullSafe",
		reflect.TypeFor[planner.PartialAggregate](): "GroupBy Calls Schema DenseLow DenseCount",
		reflect.TypeFor[planner.AggCall]():          "Func Arg Args Distinct OrderBy DataType Name",
		reflect.TypeFor[planner.Column]():           "Index Name DataType Null",
		reflect.TypeFor[planner.Literal]():          "Value DataType",
		reflect.TypeFor[planner.Call]():             "Func Args DataType Null",
		reflect.TypeFor[planner.Cast]():             "Arg DataType",
		reflect.TypeFor[planner.Case]():             "Whens Else DataType",
		reflect.TypeFor[planner.InList]():           "Arg List Negate",
	} {
		var names []string
		for field := range typ.Fields() {
			names = append(names, field.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s has the fields %s, and the keys know %s", typ, got, want)
		}
	}
}

var firstColumn = &planner.Column{DataType: catalog.BigInt}

func scanWhere(filter planner.Expr) *planner.TabletScan {
	table := &catalog.Table{Columns: []catalog.Column{{Name: "n", Type: catalog.BigInt}}}
	return &planner.TabletScan{Table: table, Projection: []int{0}, Filter: filter}
}

func compared(op string, value any) planner.Expr {
	return &planner.Call{Func: op, Args: []planner.Expr{firstColumn, &planner.Literal{Value: value, DataType: catalog.BigInt}}, DataType: catalog.Boolean}
}

func TestWhatIsUnknownIsRefused(t *testing.T) {
	if shapeOf(scanWhere(compared("=", int64(1))), nil) == nil {
		t.Fatal("a plain scan is refused")
	}
	for name, filter := range map[string]planner.Expr{
		"a volatile function": &planner.Call{Func: "random", DataType: catalog.Double},
		"an unknown function": compared("novel", int64(1)),
		"an unknown constant": compared("=", struct{}{}),
		"a huge constant":     compared("=", strings.Repeat("x", longestEncoding+1)),
		"a parameter":         &planner.Param{Ordinal: 1, DataType: catalog.Boolean},
	} {
		if shapeOf(scanWhere(filter), nil) != nil {
			t.Errorf("%s is accepted", name)
		}
	}
	if shapeOf(scanWhere(nil), []planner.Operator{&planner.LimitOp{}}) != nil {
		t.Error("a limit is accepted")
	}
	for name, want := range map[planner.AggFunc]bool{"avg": true, "avg.merge.state1": true, "approx_quantile": false, "first": false, "min.top": false} {
		if AllowsAggregate(name) != want {
			t.Errorf("%s: want %v", name, want)
		}
	}
}

type fakeSegment struct {
	id        uint64
	low, high int64
}

func (s fakeSegment) Rows() (read, stored int)              { return 1 << 17, 1 << 17 }
func (s fakeSegment) ID() uint64                            { return s.id }
func (s fakeSegment) AppendIdentity(dst []byte) []byte      { return binary.AppendUvarint(dst, s.id) }
func (s fakeSegment) IntegerRange(int) (int64, int64, bool) { return s.low, s.high, true }

func holds(op string, x, bound int64) bool {
	return map[string]bool{"<": x < bound, "<=": x <= bound, ">": x > bound, ">=": x >= bound}[op]
}

// The key of a piece has only the limit. It must select no row that the exact bound rejects.
func TestLimitsAreAtLeastAsStrictAsTheirBounds(t *testing.T) {
	values := rapid.OneOf(rapid.Int64Range(-5000, 5000), rapid.Int64(), rapid.SampledFrom([]int64{math.MinInt64, math.MaxInt64}))
	rapid.Check(t, func(t *rapid.T) {
		op, value := rapid.SampledFrom([]string{"<", "<=", ">", ">="}).Draw(t, "op"), values.Draw(t, "value")
		a, b := values.Draw(t, "a"), values.Draw(t, "b")
		segment := fakeSegment{low: min(a, b), high: max(a, b)}
		l := boundOf(scanWhere(nil), compared(op, value)).limitFor(segment)
		for _, x := range []int64{a, b, value, l.value, value - 1, value + 1} {
			inSegment, kept := segment.low <= x && x <= segment.high, l.covered || holds(op, x, l.value)
			if inSegment && kept && !holds(op, x, value) {
				t.Fatalf("%+v keeps %d", l, x)
			}
		}
	})
}

func TestAMovingBoundChangesOnlyTheMargin(t *testing.T) {
	segments := []Segment{fakeSegment{1, 0, 99_999}, fakeSegment{2, 100_000, 199_999}}
	classesAt := func(value int64) []*class { return shapeOf(scanWhere(compared(">=", value)), nil).classify(segments) }
	before, after := classesAt(50_001), classesAt(50_002)
	if len(before) != 2 || len(before[0].pieces) != 2 || len(before[1].pieces) != 1 {
		t.Fatalf("want an edge with a margin, and a covered segment: %+v", before)
	}
	same := func(class, piece int) bool {
		return before[class].pieces[piece].digest == after[class].pieces[piece].digest
	}
	if !same(0, 0) || same(0, 1) || !same(1, 0) {
		t.Errorf("equal keys: edge %v, margin %v, covered %v", same(0, 0), same(0, 1), same(1, 0))
	}
}

func TestASegmentChangesFewRoots(t *testing.T) {
	var segments []Segment
	for id := range uint64(1000) {
		segments = append(segments, fakeSegment{id: id + 1})
	}
	known := map[querycache.Digest]bool{}
	for _, root := range forest(nil, &piece{}, segments) {
		known[root.key] = true
	}
	changed, covered := 0, 0
	for _, root := range forest(nil, &piece{}, segments[3:]) {
		covered += len(root.segments)
		if !known[root.key] {
			changed++
		}
	}
	if len(known) > 40 || changed != 1 || covered != 997 {
		t.Errorf("%d roots, of which %d have changed, with %d segments", len(known), changed, covered)
	}
}
