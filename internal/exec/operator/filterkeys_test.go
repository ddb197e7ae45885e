package operator

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/planner"
)

func storedColumn(v *columnar.Vector, acct *mem.Account) *rowstore.Column {
	col := vectest.Must(rowstore.NewColumn(v.Type, acct))
	if err := col.Append(v, nil, v.Len); err != nil {
		panic(err)
	}
	return col
}

// TestFilterOfIntegers compares bitmaps, Bloom filters and their directories with a list of the keys.
func TestFilterOfIntegers(t *testing.T) {
	for seed := range uint64(300) {
		g := vectest.NewGenerator(seed)
		span := []int64{50, 3000, 1 << 40}[seed%3]
		low := []int64{-span / 2, math.MinInt64 + 3000, math.MaxInt64 - span - 3000}[g.IntN(3)]
		v := vectest.Ints(catalog.BigInt, 1+g.IntN(400), func(int) int64 { return low + g.Int64N(span) })
		keys, acct := slices.Clone(columnar.Values[int64](v)), mem.NewBudget("query", 0, nil).Account("test")
		var f DynamicFilter
		if span < 1<<40 && g.IntN(2) == 0 {
			words := make([]uint64, span/64+2)
			for _, key := range keys {
				words[(key-low)/64] |= 1 << ((key - low) % 64)
			}
			f.PublishBitmap(storedColumn(v, acct), low, words, acct)
		} else {
			f.Publish(storedColumn(v, acct), acct)
		}
		var scratch filterScratch
		for range 20 {
			from := keys[g.IntN(len(keys))] - g.Int64N(200)
			to := from + g.Int64N(200)
			if got, want := f.mayHold(from, to), slices.ContainsFunc(keys, func(k int64) bool { return from <= k && k <= to }); got != want {
				t.Fatalf("seed %d: mayHold(%d, %d) = %t", seed, from, to, got)
			}
			probe := vectest.Ints(catalog.BigInt, 100, func(int) int64 { return from + g.Int64N(to-from+1) })
			probe.Valid = g.Validity(probe.Len)
			var sel, want []int32
			for row, key := range columnar.Values[int64](probe) {
				if seed%2 == 0 && row%3 == 0 {
					continue
				}
				if sel = append(sel, int32(row)); !probe.IsNull(row) && slices.Contains(keys, key) {
					want = append(want, int32(row))
				}
			}
			if seed%2 == 1 {
				sel = nil
			}
			out := make([]int32, probe.Len)
			if got := out[:f.ready.Load().choose(out, probe, sel, probe.Len, &scratch)]; !slices.Equal(got, want) {
				t.Fatalf("seed %d: rows %v instead of %v", seed, got, want)
			}
		}
	}
}

func TestFilterOfTexts(t *testing.T) {
	texts := func(n, step int) *columnar.Vector {
		v := &columnar.Vector{Type: catalog.Text, Len: n, Offsets: []int32{0}}
		for i := range n {
			v.Data = fmt.Appendf(v.Data, "order %d", i*step)
			v.Offsets = append(v.Offsets, int32(len(v.Data)))
		}
		return v
	}
	acct := mem.NewBudget("query", 0, nil).Account("test")
	var f DynamicFilter
	f.Publish(storedColumn(texts(10, 100), acct), acct)
	out := make([]int32, 1000)
	out = out[:f.ready.Load().choose(out, texts(1000, 1), nil, 1000, &filterScratch{})]
	others := slices.DeleteFunc(slices.Clone(out), func(row int32) bool { return row%100 == 0 })
	if len(out)-len(others) != 10 || len(others) > 20 || len(f.encodedKeys()) != 10 {
		t.Errorf("rows %v pass, and %d keys are sought", out, len(f.encodedKeys()))
	}
}

// listedScan is a Scan of some batches of one column, which skips nothing.
type listedScan struct {
	Scan
	batches []*columnar.Batch
}

func (s *listedScan) Schema() *arrow.Schema                      { return vectest.Schema(catalog.BigInt) }
func (s *listedScan) Close() error                               { return nil }
func (s *listedScan) SkipUnless(int, func(low, high int64) bool) {}

func (s *listedScan) Next(context.Context) (b *columnar.Batch, _ error) {
	if len(s.batches) > 0 {
		b, s.batches = s.batches[0], s.batches[1:]
	}
	return b, nil
}

// TestFiltersBeforeAndAfterCondition passes through two trials, which use both orders.
func TestFiltersBeforeAndAfterCondition(t *testing.T) {
	scan := &listedScan{}
	var keys, want []int64
	for i := range int64(300) {
		scan.batches = append(scan.batches, vectest.IntBatch(i, -i-1, i+1000, -i-1000))
		if i%3 > 0 {
			keys, want = append(keys, i, -i-1), append(want, i)
		}
	}
	zero := &planner.Literal{Value: int64(0), DataType: catalog.BigInt}
	condition := &planner.Call{Func: ">=", DataType: catalog.Boolean, Args: []planner.Expr{&planner.Column{DataType: catalog.BigInt}, zero}}
	acct := mem.NewBudget("query", 0, nil).Account("test")
	var f DynamicFilter
	op := PushFilter(vectest.Must(NewFilter(scan, condition, nil)), 0, &f)
	f.Publish(storedColumn(vectest.IntBatch(keys...).Cols[0], acct), acct)
	var got []int64
	for b := vectest.Must(op.Next(t.Context())); b != nil; b = vectest.Must(op.Next(t.Context())) {
		for _, row := range vec.Rows(b.Sel, b.Len) {
			got = append(got, columnar.Values[int64](b.Cols[0])[row])
		}
	}
	if !slices.Equal(got, want) || op.(*joinFilterOp).early.batches != 300 {
		t.Errorf("rows %v", got)
	}
}
