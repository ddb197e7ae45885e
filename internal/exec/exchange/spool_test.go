package exchange

import (
	"context"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/sqlstate"
)

// TestSpoolReadOneAfterTheOther reads one output to its end before the next is
// begun, which a bounded queue would never let happen, in memory and with a
// budget that sends most rows to disk.
func TestSpoolReadOneAfterTheOther(t *testing.T) {
	schema := vectest.Schema(catalog.Text, catalog.BigInt, catalog.Decimal(30, 4), vectest.ListType)
	for name, limit := range map[string]int64{"memory": 0, "disk": 300 << 10} {
		t.Run(name, func(t *testing.T) {
			batches := vectest.NewGenerator(11).Batches(schema, 40000)
			want := vectest.ExactTexts(vectest.RowsOf(batches...))
			budget := mem.NewBudget("query", limit, nil)
			closed := 0
			env := &operator.Env{Budget: budget, SpillDir: t.TempDir(), Spilled: new(atomic.Int64)}
			s := vectest.Must(NewSpool(context.Background(), &exectest.Source{Output: schema, Batches: batches, Closed: &closed}, 3, env))
			for i, o := range s.Outputs() {
				rows, err := exectest.DrainCtx(context.Background(), o)
				if err != nil {
					t.Fatal(err)
				}
				vectest.EqualTexts(t, vectest.ExactTexts(rows), want)
				if spilled := env.Spilled.Load() > 0; i == 0 && spilled != (limit > 0) {
					t.Errorf("spilled %t", spilled)
				}
			}
			if err := s.Close(); err != nil || closed != 1 {
				t.Errorf("error %v, closed %d times", err, closed)
			}
			vectest.MustBeEmpty(t, budget)
		})
	}
}

func TestSpoolReadAtOnce(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.Text)
	batches := vectest.NewGenerator(12).Batches(schema, 30000)
	want := vectest.ExactTexts(vectest.RowsOf(batches...))
	budget := mem.NewBudget("query", 0, nil)
	s := vectest.Must(NewSpool(context.Background(), &exectest.Source{Output: schema, Batches: batches}, 4, &operator.Env{Budget: budget}))
	parts, errs := exectest.Consume(s.Outputs())
	for i := range parts {
		if errs[i] != nil {
			t.Fatal(errs[i])
		}
		vectest.EqualTexts(t, vectest.ExactTexts(parts[i]), want)
	}
	vectest.MustBeEmpty(t, budget)
}

// TestSpoolReleasesReadBatches checks that rows which all consumers have read are given up,
// also when one that had read nothing goes away.
func TestSpoolReleasesReadBatches(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	budget := mem.NewBudget("query", 0, nil)
	vals := make([]int64, columnar.BatchRows)
	in := &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(vals...)}, Endless: true}
	s := vectest.Must(NewSpool(context.Background(), in, 3, &operator.Env{Budget: budget}))
	outs := s.Outputs()
	for range 50 {
		for _, o := range outs[:2] {
			if b, err := o.Next(context.Background()); b == nil || err != nil {
				t.Fatal(b, err)
			}
		}
	}
	held := budget.Used()
	if err := outs[2].Close(); err != nil {
		t.Fatal(err)
	}
	if left := budget.Used(); left > held/10 {
		t.Errorf("%d of %d bytes are still held", left, held)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	vectest.MustBeEmpty(t, budget)
}

func TestSpoolPassesErrorsToAll(t *testing.T) {
	failure := sqlstate.New(sqlstate.NumericOutOfRange, "bigint out of range")
	in := &exectest.Source{Output: vectest.Schema(catalog.BigInt), Batches: []*columnar.Batch{vectest.IntBatch(1, 2, 3)}, Err: failure}
	s := vectest.Must(NewSpool(context.Background(), in, 2, &operator.Env{}))
	for _, o := range s.Outputs() {
		if _, err := exectest.DrainCtx(context.Background(), o); sqlstate.CodeOf(err) != sqlstate.NumericOutOfRange {
			t.Errorf("error %v", err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	full := &exectest.Source{Output: vectest.Schema(catalog.BigInt), Batches: []*columnar.Batch{vectest.IntBatch(make([]int64, 9000)...)}}
	s = vectest.Must(NewSpool(context.Background(), full, 2, &operator.Env{Budget: mem.NewBudget("query", 1<<10, nil)}))
	if _, err := exectest.DrainCtx(context.Background(), s.Outputs()[0]); sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
		t.Errorf("without a spill directory: error %v", err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
