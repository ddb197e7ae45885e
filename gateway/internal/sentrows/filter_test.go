package sentrows

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/planner"
	"skein/sqlstate"
)

func scanOf(columns int) *planner.Scan {
	table := &catalog.Table{Columns: slices.Repeat([]catalog.Column{{Name: "c", Type: catalog.BigInt}}, columns)}
	return &planner.Scan{Table: table, Projection: ordinals(columns)}
}

func sorted(input planner.Node, column int) planner.Node {
	return &planner.Sort{Input: input, Keys: []planner.SortKey{{Column: column}}, Limit: -1}
}

// passRuns passes runs of a query through a Filter, of which only the last is complete.
func passRuns(t *testing.T, root planner.Node, disk uint64, runs ...[]int64) (passed []int64, _ error) {
	budget := mem.NewBudget("test", 1<<20, nil)
	space := mem.NewSpillSpace(t.TempDir(), disk, budget, nil)
	f := NewFilter(root, nil, space)
	defer func() {
		if f.Close(); space.Used() != 0 || budget.Used() != 0 {
			t.Errorf("%d bytes stay on disk, and %d in memory", space.Used(), budget.Used())
		}
	}()
	emit := func(b *columnar.Batch) error {
		if b.Rows() > 0 {
			passed = append(passed, columnar.Values[int64](b.Clone().Cols[0])...)
		}
		return nil
	}
	for i, run := range runs {
		if i > 0 {
			if err := f.Rewind(t.Context(), (&operator.Env{Budget: budget, SpillDir: t.TempDir()}).Shared()); err != nil {
				return passed, err
			}
		}
		for values := range slices.Chunk(run, 1000+i) {
			v := &columnar.Vector{Type: catalog.BigInt, Len: len(values), Data: columnar.Bytes(values)}
			b, err := f.Batch(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len})
			if err != nil {
				return passed, err
			}
			if err := errors.Join(emit(b), f.Flush(emit)); err != nil {
				return passed, err
			}
		}
	}
	return passed, f.Finish()
}

// The keys exceed the buffer and the budget, and many rows are equal.
func TestEachRowPassesOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	all := make([]int64, 3*bufferedKeys)
	for i := range all {
		all[i] = random.Int64N(1 << random.IntN(24))
	}
	var runs [][]int64
	for _, percent := range []int{1, 50, 0, 10, 90, 100} {
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		runs = append(runs, slices.Clone(all[:len(all)*percent/100]))
	}
	slices.Sort(all)
	for _, root := range []planner.Node{scanOf(1), &planner.Window{Input: scanOf(1)}} {
		got, err := passRuns(t, root, 1<<30, runs...)
		if slices.Sort(got); err != nil || !slices.Equal(got, all) {
			t.Errorf("%T: %d of %d rows, error %v", root, len(got), len(all), err)
		}
	}
}

// The key of a group may itself be computed from values that vary, such as sums of floats.
func TestUncertainGroupsDoNotPass(t *testing.T) {
	groups := &planner.Aggregate{Input: &planner.Window{Input: scanOf(1)}, GroupBy: []int{0}}
	if got, err := passRuns(t, groups, 1<<20, []int64{1, 2}, []int64{3, 1, 4}); !errors.Is(err, ErrDiffers) || len(got) != 2 {
		t.Errorf("%v, error %v", got, err)
	}
}

func TestUncertainRowsDoNotPass(t *testing.T) {
	got, err := passRuns(t, &planner.Window{Input: scanOf(1)}, 1<<20, []int64{1, 2}, []int64{3, 1, 4})
	if !errors.Is(err, ErrDiffers) || len(got) != 2 {
		t.Errorf("%v, error %v", got, err)
	}
}

func TestAFullDiskFailsOnlyASecondRun(t *testing.T) {
	rows := make([]int64, 2*bufferedKeys)
	if got, err := passRuns(t, scanOf(1), 1, rows, rows); len(got) != len(rows) || sqlstate.CodeOf(err) != sqlstate.DiskFull {
		t.Errorf("%d rows, error %v", len(got), err)
	}
}

func TestRunsThatDiffer(t *testing.T) {
	three := &planner.Limit{Input: scanOf(1), Limit: 3}
	for name, tc := range map[string]struct {
		root                planner.Node
		first, second, want []int64
	}{
		"a sent row is missing":    {scanOf(1), []int64{1, 2}, []int64{1, 3, 4}, nil},
		"one of two equal rows":    {scanOf(1), []int64{1, 1}, []int64{1, 2}, nil},
		"a limit takes any rows":   {three, []int64{1, 2}, []int64{2, 5, 6}, []int64{1, 2, 5}},
		"an offset does not":       {&planner.Limit{Input: scanOf(1), Limit: 3, Offset: 1}, []int64{1, 2}, []int64{2, 5, 6}, nil},
		"a sort of the same rows":  {sorted(three, 0), []int64{2, 3}, []int64{2, 3, 4}, []int64{2, 3, 4}},
		"a row would be misplaced": {sorted(three, 0), []int64{2, 3}, []int64{1, 2, 3}, nil},
	} {
		got, err := passRuns(t, tc.root, 1<<20, tc.first, tc.second)
		if tc.want == nil && !errors.Is(err, ErrDiffers) || tc.want != nil && (err != nil || !slices.Equal(got, tc.want)) {
			t.Errorf("%s: %v, error %v", name, got, err)
		}
	}
}

func TestColumnsThatIdentifyARow(t *testing.T) {
	call := func(name string, args ...planner.Expr) planner.Expr {
		return &planner.Call{Func: name, Args: args, DataType: catalog.BigInt}
	}
	project := func(input planner.Node, exprs ...planner.Expr) planner.Node {
		return &planner.Project{Input: input, Exprs: exprs, Names: make([]string, len(exprs))}
	}
	a, b := &planner.Column{DataType: catalog.BigInt}, &planner.Column{Index: 1, DataType: catalog.BigInt}
	groups := &planner.Aggregate{Input: scanOf(2), GroupBy: []int{0}, Calls: []planner.AggCall{{DataType: catalog.BigInt}}}
	for name, tc := range map[string]struct {
		root planner.Node
		want []int // nil if the query cannot run again
	}{
		"groups":                   {project(groups, b, a), []int{1}},
		"groups without their key": {project(groups, b, call("abs", a)), []int{0, 1}},
		"sorted groups":            {sorted(groups, 1), []int{0, 1}},
		"a random column":          {project(scanOf(2), call("random"), b), []int{1}},
		"a setting":                {project(scanOf(2), call("current_setting"), b), []int{0, 1}},
		"noise on a column":        {project(scanOf(2), call("+", a, call("random"))), nil},
		"a random order":           {sorted(project(scanOf(2), call("random"), b), 0), nil},
		"a random sample":          {&planner.Filter{Input: scanOf(2), Predicate: call("random")}, nil},
		"a sequence":               {project(scanOf(2), call("nextval"), b), nil},
	} {
		if got, err := shapeOf(tc.root); !slices.Equal(got.columns, tc.want) || (err != nil) != (tc.want == nil) {
			t.Errorf("%s: %v, error %v", name, got.columns, err)
		}
	}
}

func hashesOf(v *columnar.Vector) []hash {
	return hashRows(nil, &columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len}, []int{0})
}

func TestHashesDependOnValuesAlone(t *testing.T) {
	pair := arrow.StructOf(arrow.Field{Name: "a", Type: catalog.Text, Nullable: true}, arrow.Field{Name: "b", Type: catalog.Text, Nullable: true})
	for values, dt := range map[string]arrow.DataType{
		`[null, true, false]`:                             catalog.Boolean,
		`[null, 0, -1]`:                                   arrow.PrimitiveTypes.Int32,
		`[null, 0, -0.0, 1]`:                              catalog.Double,
		`[null, "0", "-1", "18446744073709551616"]`:       catalog.Decimal(30, 0),
		`[null, "", "a"]`:                                 catalog.Text,
		`[null, [], [null], [""], ["a", "b"], ["ab"]]`:    arrow.ListOf(catalog.Text),
		`[null, {}, {"a": "x"}, {"b": "x"}, {"b": "xy"}]`: pair,
	} {
		a, _, err := array.FromJSON(memory.DefaultAllocator, dt, strings.NewReader(values))
		if err != nil {
			t.Fatal(err)
		}
		v, err := columnar.FromArrow(a, nil)
		if err != nil {
			t.Fatal(err)
		}
		hashes := hashesOf(v)
		for i, h := range hashes {
			constant := columnar.Gather(v, []int32{int32(i)}, nil)
			constant.Const, constant.Len = true, 2
			if slices.Index(hashes, h) != i || hashesOf(constant)[1] != h {
				t.Errorf("value %d of %s", i, values)
			}
		}
		if hashesOf(columnar.NewNull(v.Type, 1))[0] != hashes[0] {
			t.Errorf("a constant NULL of %s", dt)
		}
	}
	plain := &columnar.Vector{Type: catalog.Text, Len: 2, Data: []byte("ab"), Offsets: []int32{0, 1, 2}}
	if coded := (&columnar.Vector{Type: catalog.Text, Len: 1, Dict: plain, Codes: []int32{1}}); hashesOf(coded)[0] != hashesOf(plain)[1] {
		t.Error("a dictionary changes the hash")
	}
}
