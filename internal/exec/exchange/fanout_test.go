package exchange

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/sqlstate"
)

func TestPartitionerRoutesEveryRowOnce(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := vectest.NewGenerator(seed)
			types := []arrow.DataType{vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))], vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))], catalog.BigInt, vectest.ListType}
			schema := vectest.Schema(types...)
			batches := g.Batches(schema, g.IntN(7000))
			budget := mem.NewBudget("query", 0, nil)
			n := 1 + g.IntN(5)
			f := vectest.Must(NewPartitioner(context.Background(), &exectest.Source{Output: schema, Batches: batches}, Partitioning{Keys: []int{0, 1}, Partitions: n}, 2, &operator.Env{Budget: budget}))
			parts, errs := exectest.Consume(f.Outputs())
			home := map[string]int{}
			var all []vectest.Row
			for i, rows := range parts {
				if errs[i] != nil {
					t.Fatal(errs[i])
				}
				for _, r := range rows {
					key := r[:2].Text()
					if at, ok := home[key]; ok && at != i {
						t.Fatalf("key %s is in partitions %d and %d", key, at, i)
					}
					home[key] = i
				}
				all = append(all, rows...)
			}
			vectest.EqualTexts(t, vectest.SortedTexts(all), vectest.SortedTexts(vectest.RowsOf(batches...)))
			if err := f.Close(); err != nil {
				t.Error(err)
			}
			vectest.MustBeEmpty(t, budget)
		})
	}
}

// TestGrainKeepsNeighboursTogether divides keys of two widths, sorted ones and
// shuffled ones with NULLs among them.
func TestGrainKeepsNeighboursTogether(t *testing.T) {
	const grain, partitions, rows = 4, 3, 6000
	g := vectest.NewGenerator(11)
	home := map[int64]int{}
	for _, dt := range []arrow.DataType{catalog.BigInt, catalog.Integer} {
		for _, shuffled := range []bool{false, true} {
			schema := vectest.Schema(dt, catalog.BigInt)
			at := g.Perm(rows)
			var batches []*columnar.Batch
			for lo := 0; lo < rows; lo += 1000 {
				keys, seq := make([]int64, 1000), make([]int64, 1000)
				for i := range keys {
					keys[i], seq[i] = int64(lo+i-rows/2), int64(lo+i)
					if shuffled {
						keys[i] = int64(at[lo+i] - rows/2)
					}
				}
				key := vectest.IntVector(keys)
				if dt == catalog.Integer {
					narrow := make([]int32, len(keys))
					for i, k := range keys {
						narrow[i] = int32(k)
					}
					key = &columnar.Vector{Type: dt, Len: len(keys), Data: columnar.Bytes(narrow)}
				}
				b := &columnar.Batch{Len: len(keys), Cols: []*columnar.Vector{key, vectest.IntVector(seq)}}
				if shuffled {
					key.Valid = bytes.Repeat([]byte{0xfe}, (len(keys)+7)/8)
					b.Sel = []int32{0, 1, 2, 3, 5, 8, 13, 21, 34, 55, 89, 144, 233, 377, 610, 987}
				}
				batches = append(batches, b)
			}
			f := vectest.Must(NewPartitioner(t.Context(), &exectest.Source{Output: schema, Batches: batches}, Partitioning{Keys: []int{0}, Partitions: partitions, Grain: grain}, 2, &operator.Env{}))
			parts, errs := exectest.Consume(f.Outputs())
			var all []vectest.Row
			for p, rows := range parts {
				if errs[p] != nil {
					t.Fatal(errs[p])
				}
				all = append(all, rows...)
				for _, r := range rows {
					block := int64(math.MinInt64) // of NULLs
					if k, ok := r[0].(int64); ok {
						block = k >> grain
					}
					if at, ok := home[block]; ok && at != p {
						t.Fatalf("keys around %d are in partitions %d and %d", block<<grain, at, p)
					}
					home[block] = p
				}
			}
			vectest.EqualTexts(t, vectest.SortedTexts(all), vectest.SortedTexts(vectest.RowsOf(batches...)))
			if err := f.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	used := map[int]int{}
	for _, p := range home {
		used[p]++
	}
	if len(used) != partitions {
		t.Errorf("partitions have %v blocks", used)
	}
	refused := []Partitioning{{Keys: []int{0, 1}, Partitions: 2, Grain: 1}, {Keys: []int{2}, Partitions: 2, Grain: 1}, {Keys: []int{0}, Partitions: 2, Grain: 64}}
	for _, by := range refused {
		if _, err := NewPartitioner(t.Context(), &exectest.Source{Output: vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.Text)}, by, 1, &operator.Env{}); err == nil {
			t.Errorf("%+v was accepted", by)
		}
	}
}

// TestPartitionHashIgnoresWidth pins the property that lets the two sides of a
// join be hashed apart, and the hash values themselves: nodes must agree.
func TestPartitionHashIgnoresWidth(t *testing.T) {
	hash := func(v *columnar.Vector) uint64 {
		h := hashing.PartitionHasher{Keys: []int{0}}
		return h.Hash(&columnar.Batch{Len: 1, Cols: []*columnar.Vector{v}})[0]
	}
	minus := int64(-7)
	same := []uint64{
		hash(&columnar.Vector{Type: catalog.SmallInt, Len: 1, Data: columnar.Bytes([]int16{-7})}),
		hash(&columnar.Vector{Type: catalog.Integer, Len: 1, Data: columnar.Bytes([]int32{-7})}),
		hash(&columnar.Vector{Type: catalog.BigInt, Len: 1, Data: columnar.Bytes([]int64{-7})}),
		hash(&columnar.Vector{Type: catalog.PhysicalType(catalog.Decimal(9, 0)), Len: 1, Data: columnar.Bytes([]int64{-7})}),
		hash(&columnar.Vector{Type: catalog.Decimal(30, 0), Len: 1, Data: columnar.Bytes([]vec.Word128{{uint64(minus), uint64(minus >> 63)}})}),
	}
	if len(slices.Compact(slices.Clone(same))) != 1 {
		t.Errorf("hashes %x", same)
	}
	plain := &columnar.Vector{Type: catalog.Text, Len: 1, Data: []byte("goose"), Offsets: []int32{0, 5}}
	dict := &columnar.Vector{Type: catalog.Text, Len: 1, Codes: []int32{0}, Dict: plain}
	if hash(plain) != hash(dict) {
		t.Error("a dictionary changes the hash")
	}
	none := &columnar.Vector{Type: catalog.BigInt, Len: 1, Data: make([]byte, 8), Valid: []byte{0}}
	two := hashing.PartitionHasher{Keys: []int{1, 0}}
	got := []uint64{same[0], hash(plain), hash(none), two.Hash(&columnar.Batch{Len: 1, Cols: []*columnar.Vector{none, plain}})[0]}
	if want := []uint64{0x29ed199582e8d4e8, 0xcbfb3c8c80c509b9, 0x444c27c91922e176, 0x6e8c032fc5bea17c}; !slices.Equal(got, want) {
		t.Errorf("the partition hash changed: %#x", got)
	}
}

func TestTeeCopiesToAll(t *testing.T) {
	g := vectest.NewGenerator(5)
	schema := vectest.Schema(catalog.Text, catalog.BigInt)
	batches := g.Batches(schema, 12000)
	budget := mem.NewBudget("query", 0, nil)
	f := vectest.Must(NewTee(context.Background(), &exectest.Source{Output: schema, Batches: batches}, 3, 1, &operator.Env{Budget: budget}))
	parts, errs := exectest.Consume(f.Outputs())
	for i := range parts {
		if errs[i] != nil {
			t.Fatal(errs[i])
		}
		vectest.EqualTexts(t, vectest.ExactTexts(parts[i]), vectest.ExactTexts(vectest.RowsOf(batches...)))
	}
	vectest.MustBeEmpty(t, budget)
}

// TestFanoutOutlivesConsumers closes one output early: the others get their
// rows all the same, and the last one stops the input.
func TestFanoutOutlivesConsumers(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	vals := make([]int64, 5000)
	for i := range vals {
		vals[i] = int64(i)
	}
	budget := mem.NewBudget("query", 0, nil)
	closed := 0
	in := &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(vals...)}, Endless: true, Closed: &closed}
	f := vectest.Must(NewPartitioner(context.Background(), in, Partitioning{Keys: []int{0}, Partitions: 3}, 1, &operator.Env{Budget: budget}))
	outs := f.Outputs()
	if err := outs[0].Close(); err != nil {
		t.Error(err)
	}
	for range 20 {
		for _, o := range outs[1:] {
			if b, err := o.Next(context.Background()); b == nil || err != nil {
				t.Fatal(b, err)
			}
		}
	}
	if err := f.Close(); err != nil || closed != 1 {
		t.Errorf("error %v, closed %d times", err, closed)
	}
	vectest.MustBeEmpty(t, budget)
}

func TestFanoutPassesErrorsToAll(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	failure := sqlstate.New(sqlstate.NumericOutOfRange, "bigint out of range")
	for name, cancelFirst := range map[string]bool{"input": false, "canceled": true} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			in := &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(1, 2, 3)}, Err: failure}
			f := vectest.Must(NewPartitioner(ctx, in, Partitioning{Keys: []int{0}, Partitions: 2}, 1, &operator.Env{}))
			want := sqlstate.NumericOutOfRange
			if cancelFirst {
				cancel()
				want = sqlstate.QueryCanceled
			}
			_, errs := exectest.Consume(f.Outputs())
			for _, err := range errs {
				if sqlstate.CodeOf(err) != want {
					t.Errorf("error %v", err)
				}
			}
		})
	}
}

func TestFanoutClosedUnread(t *testing.T) {
	closed := 0
	in := &exectest.Source{Output: vectest.Schema(catalog.BigInt), Closed: &closed}
	f := vectest.Must(NewTee(context.Background(), in, 2, 1, &operator.Env{}))
	if err := f.Close(); err != nil || closed != 1 {
		t.Errorf("error %v, closed %d times", err, closed)
	}
}

// Rows are packed for the consumer that takes them so, once it has said that, and for no
// other.
func TestPartitionerPacksForWhoTakesIt(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	const batches, rows = 40, columnar.BatchRows
	var in []*columnar.Batch
	for at := range batches {
		keys := make([]int64, rows)
		for i := range keys {
			keys[i] = int64(at*rows + i)
		}
		key := &columnar.Vector{Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(keys)}
		in = append(in, &columnar.Batch{Len: rows, Cols: []*columnar.Vector{key, key}})
	}
	budget := mem.NewBudget("query", 0, nil)
	f := vectest.Must(NewPartitioner(t.Context(), &exectest.Source{Output: schema, Batches: in}, Partitioning{Keys: []int{0}, Partitions: 2}, batches, &operator.Env{Budget: budget}))
	seen, packed := make([]bool, batches*rows), 0
	check := func(b *columnar.Batch) {
		t.Helper()
		for i, k := range columnar.Values[int64](b.Cols[0])[:b.Len] {
			if seen[k] || columnar.Values[int64](b.Cols[1])[i] != k {
				t.Fatalf("key %d came twice or with another's row", k)
			}
			seen[k] = true
		}
	}
	var u columnar.Unpacker
	takes, reads := f.outputs[0], f.outputs[1]
	for b := vectest.Must(takes.NextPacked(t.Context())); b != nil; b = vectest.Must(takes.NextPacked(t.Context())) {
		if b.Packed != nil {
			packed++
		}
		check(u.Rows(b, 0, b.Len))
	}
	for b := vectest.Must(reads.Next(t.Context())); b != nil; b = vectest.Must(reads.Next(t.Context())) {
		if reads.last != nil && reads.last.batch.Packed != nil {
			t.Fatal("rows are packed for who reads them here")
		}
		check(b)
	}
	if packed == 0 {
		t.Error("nothing came packed")
	}
	for k, ok := range seen {
		if !ok {
			t.Fatalf("key %d did not come", k)
		}
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	vectest.MustBeEmpty(t, budget)
}
