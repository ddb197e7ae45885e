package scalar_test

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// The tests of this file call every function and cast with arguments that invite a large result, under a small limit
// for one value. A call may fail. It must not allocate much more than its arguments and what it has charged.

const (
	largeBytes = 96 << 10 // of a large argument
	valueLimit = 16 << 10
	// copyCost is what append allocates in all for each byte of a slice that grows in small steps, with a margin. A
	// kernel may copy its arguments once before it notices the limit.
	copyCost = 6
	// fixedCost covers a result up to the limit, and what does not depend on the arguments.
	fixedCost = copyCost*valueLimit + 64<<10
)

// argument is a value to call functions with.
type argument struct {
	name  string
	v     *columnar.Vector
	large bool
}

func filled(unit string) string { return strings.Repeat(unit, largeBytes/len(unit)) }

// argumentTexts returns the texts of the small and the large arguments of a type that is not nested.
func argumentTexts(dt arrow.DataType) (small, large []string) {
	switch kind := scalar.KindOf(dt); kind {
	case scalar.Int4, scalar.Int8:
		return []string{"1"}, []string{"50000000", "-50000000"}
	case scalar.Double, scalar.Numeric:
		return []string{"1"}, []string{"50000000"}
	case scalar.Interval:
		return []string{"1 second"}, []string{"1000 days"}
	case scalar.Timestamp, scalar.TimestampTZ, scalar.Date:
		return []string{"2000-09-27"}, []string{"9000-01-01"}
	case scalar.Text:
		return []string{"a", "", "𝄞", "$[*]", "g", "NFKD", "LATIN1", "UTF8"}, []string{
			filled("a"), filled("\x01"), filled(`"'\`), filled("a."), filled("ﷺ"), filled("%c"), filled("J"), filled("%1$s"),
			"{" + filled("1,") + "1}", "[" + filled(",") + "]", "[" + filled("1e99,") + "1]",
		}
	case scalar.Bytea:
		return []string{"a"}, []string{`\x` + filled("a4") + filled("a4")}
	case scalar.JSON, scalar.JSONB:
		var object strings.Builder
		for i := 0; object.Len() < largeBytes; i++ {
			fmt.Fprintf(&object, `"%x":1,`, i)
		}
		return []string{"{}"}, []string{
			"[" + filled("1,") + "1]", "{" + object.String() + `"":1}`, `"` + filled(`\n`) + `"`, strings.Repeat("[", 300) + strings.Repeat("]", 300),
		}
	}
	return scalar.Samples(dt)[:1], nil
}

// arguments caches the arguments of each type, small ones first.
type arguments map[string][]argument

func (all arguments) of(dt arrow.DataType) []argument {
	name := catalog.TypeName(dt)
	if all[name] != nil {
		return all[name]
	}
	var args []argument
	switch dt := dt.(type) {
	case *arrow.ListType:
		elements := all.of(dt.Elem())
		args = append(args, listOf(dt, elements[0], 1))
		args = append(args, listOf(dt, elements[0], largeBytes/vec.CopiedBytes(elements[0].v, 0, 1)))
		for _, e := range elements {
			if e.large && len(args) < 5 {
				args = append(args, listOf(dt, e, 1))
			}
		}
	case *arrow.StructType:
		for _, field := range all.of(dt.Field(0).Type) {
			v := &columnar.Vector{Type: dt, Len: 1, Children: []*columnar.Vector{field.v}}
			args = append(args, argument{"(" + field.name + ")", v, field.large})
		}
	default:
		small, large := argumentTexts(dt)
		for i, text := range slices.Concat(small, large) {
			l := vectest.Must(eval.Const(&planner.Cast{Arg: &planner.Literal{Value: text, DataType: catalog.Text}, DataType: dt}))
			v := vectest.Must(vectest.Must(eval.ConstVector(l, 1)).Flatten())
			args = append(args, argument{fmt.Sprintf("%.12q::%s", text, name), v, i >= len(small)})
		}
	}
	all[name] = args
	return args
}

func listOf(dt arrow.DataType, element argument, n int) argument {
	b := vectest.Must(columnar.NewBuilder(dt))
	for range n {
		_ = b.Child(0).AppendRow(element.v, 0)
	}
	b.EndValue()
	return argument{fmt.Sprintf("[%d of %s]", n, element.name), b.Finish(), n > 1 || element.large}
}

// calls returns the argument lists for some types. One argument is large, and the others are all small or all large.
func (all arguments) calls(types []arrow.DataType) (calls [][]argument) {
	seen := map[string]bool{}
	for k, dt := range types {
		for _, chosen := range all.of(dt) {
			variants := 2
			if k == 0 && len(types) <= 3 { // Options follow the first argument. More calls would take too long.
				variants = 9
			}
			for variant := 0; chosen.large && variant < variants; variant++ {
				call := make([]argument, len(types))
				for i, other := range types {
					call[i] = companion(all.of(other), chosen, variant)
				}
				call[k] = chosen
				if key := describe(call); !seen[key] {
					seen[key], calls = true, append(calls, call)
				}
			}
		}
	}
	return calls
}

// companion picks the argument that goes with a large one. Variant 0 is large too, if possible the same.
func companion(candidates []argument, chosen argument, variant int) argument {
	small := slices.IndexFunc(candidates, func(a argument) bool { return a.large })
	switch {
	case small < 0:
		return candidates[0]
	case variant > 0:
		return candidates[(variant-1)%small]
	case arrow.TypeEqual(candidates[0].v.Type, chosen.v.Type):
		return chosen
	}
	return candidates[small]
}

func describe(call []argument) string {
	var names []string
	for _, a := range call {
		names = append(names, a.name)
	}
	return strings.Join(names, ", ")
}

var (
	rowType     = arrow.StructOf(arrow.Field{Name: "a", Type: catalog.Text, Nullable: true})
	listTypes   = []arrow.DataType{arrow.ListOf(catalog.Text), arrow.ListOf(catalog.Integer), arrow.ListOf(catalog.Boolean), arrow.ListOf(arrow.ListOf(catalog.Text))}
	nestedTypes = append(listTypes[:len(listTypes):len(listTypes)], rowType)
)

// signatures returns the distinct ways in which an overload resolves for texts, lists and rows.
func signatures(f *scalar.Function, o *scalar.Overload) (all []scalar.Signature) {
	params := o.Params
	if o.Variadic {
		params = slices.Concat(params, slices.Repeat(params[len(params)-1:], 3))
	}
	for _, wildcard := range append([]arrow.DataType{catalog.Text, catalog.Integer, catalog.Boolean}, nestedTypes...) {
		types := make([]arrow.DataType, len(params))
		for i, p := range params {
			switch p {
			case scalar.Same, scalar.Compared, scalar.Any, scalar.Struct:
				types[i] = wildcard
			case scalar.List:
				types[i] = arrow.ListOf(wildcard)
			case scalar.Printable:
				types[i] = catalog.Text
			case scalar.Number, scalar.Decimal:
				types[i] = scalar.TypeOfKind(scalar.Numeric)
			default:
				types[i] = scalar.TypeOfKind(p)
			}
		}
		if slices.Contains(types, nil) {
			continue
		}
		s, err := f.Resolve(types)
		known := slices.ContainsFunc(all, func(o scalar.Signature) bool { return fmt.Sprint(o.Args) == fmt.Sprint(s.Args) })
		if err == nil && !known {
			all = append(all, s)
		}
	}
	return all
}

// allocated returns the bytes that the process has allocated so far. It counts small objects a span at a time.
func allocated() int {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}

// checkAllocations evaluates an expression of columns for each list of arguments. It returns the number of lists.
func (all arguments) checkAllocations(t *testing.T, name string, types []arrow.DataType, build func(columns []planner.Expr) planner.Expr) int {
	var fields []arrow.Field
	var columns []planner.Expr
	for i, dt := range types {
		fields = append(fields, arrow.Field{Name: "c", Type: dt, Nullable: true})
		columns = append(columns, &planner.Column{Index: i, Name: "c", DataType: dt, Null: true})
	}
	schema := arrow.NewSchema(fields, nil)
	if _, err := eval.Compile(build(columns), schema); err != nil {
		t.Logf("%s needs a constant argument: %v", name, err)
		return 0
	}
	calls := all.calls(types)
	for _, call := range calls {
		batch, argBytes := &columnar.Batch{Len: 1}, 0
		for _, a := range call {
			batch.Cols = append(batch.Cols, a.v)
			argBytes += vec.CopiedBytes(a.v, 0, 1)
		}
		measure := func() (taken, charged int, err error) {
			ev := vectest.Must(eval.Compile(build(columns), schema))
			quota := &kernel.TextQuota{Budget: mem.NewBudget("query", 0, nil), MaxValue: valueLimit}
			quota.Stop = stopEarly(quota.Budget, argBytes)
			eval.SetQuota(quota, ev)
			before := allocated()
			_, err = ev.Eval(batch)
			taken = allocated() - before
			quota.Close()
			vectest.MustBeEmpty(t, quota.Budget)
			return taken, int(quota.Budget.Peak()), err
		}
		exceeds := func(taken, charged int) bool { return taken > fixedCost+copyCost*(argBytes+charged) }
		taken, charged, err := measure()
		// The first call may load tables, and a collection adds the spans that were not counted yet.
		for retries := 3; retries > 0 && exceeds(taken, charged); retries-- {
			taken, charged, err = measure()
		}
		if exceeds(taken, charged) {
			t.Errorf("%s(%s) allocates %d KiB for arguments of %d KiB, and charges %d KiB; error: %.60v",
				name, describe(call), taken>>10, argBytes>>10, charged>>10, err)
			break
		}
	}
	return len(calls)
}

// stopEarly cancels a call that takes quadratic time, or that has announced much work by its charges.
func stopEarly(budget *mem.Budget, argBytes int) func() error {
	checks := 200
	if severalLarge := argBytes >= 2*largeBytes; severalLarge {
		checks = 4
	}
	return func() error {
		if checks--; checks < 0 || budget.Used() > 32*largeBytes {
			return sqlstate.New(sqlstate.QueryCanceled, "canceled")
		}
		return nil
	}
}

func TestFunctionsChargeTheirMemory(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // The heap is small, so collections would take most of the time.
	all, calls := arguments{}, 0
	for _, f := range scalar.Functions() {
		var done []string
		for i := range f.Overloads {
			if f.Overloads[i].Result.Of == nil {
				continue // The binder sets the types. TestLargeValues of package e2e has such syntax.
			}
			for _, s := range signatures(f, &f.Overloads[i]) {
				if key := fmt.Sprint(s.Args); columnar.Width(catalog.PhysicalType(s.Result)) == 0 && !slices.Contains(done, key) {
					done = append(done, key)
					calls += all.checkAllocations(t, f.Name, s.Args, func(columns []planner.Expr) planner.Expr {
						return &planner.Call{Func: f.Name, Args: columns, DataType: s.Result, Null: true}
					})
				}
			}
		}
	}
	if t.Logf("%d calls", calls); calls < 1000 {
		t.Errorf("only %d calls were made", calls)
	}
}

func TestCastsChargeTheirMemory(t *testing.T) {
	all := arguments{}
	types := append([]arrow.DataType{
		catalog.Text, catalog.Bytea, catalog.JSON, catalog.JSONB, arrow.ListOf(catalog.Decimal(30, 2)), arrow.ListOf(catalog.Bytea), arrow.ListOf(catalog.JSONB),
	}, nestedTypes...)
	for _, from := range types {
		for _, to := range types {
			if leaf, _ := coltype.Leaf(from); casts.CanCast(from, to, true) && !arrow.IsDecimal(leaf.ID()) {
				all.checkAllocations(t, "cast to "+catalog.TypeName(to), []arrow.DataType{from}, func(columns []planner.Expr) planner.Expr {
					return &planner.Cast{Arg: columns[0], DataType: to}
				})
			}
		}
	}
}
