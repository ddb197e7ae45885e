package flightproto

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/mem"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/vectest"
)

// For any batch sizes, the same rows arrive in order, in few messages, and the first rows without delay.
func TestSmallBatchesAreGathered(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.PrimitiveTypes.Int64}, {Name: "b", Type: arrow.BinaryTypes.String}}, nil)
	rapid.Check(t, func(t *rapid.T) {
		to := &forwardStream{}
		out := NewBatchWriter(to, schema, nil)
		soon := rapid.Bool().Draw(t, "soon")
		if soon {
			out.Gather()
		}
		var want []string
		for i := range rapid.IntRange(1, 30).Draw(t, "batches") {
			b := textBatch(t, int64(i)*10_000, rapid.SampledFrom([]int{1, 3, smallRows, smallRows + 1}).Draw(t, "rows"))
			for row := range b.Len {
				if b.Sel == nil || row%3 == 0 {
					want = append(want, fmt.Sprint(columnar.Values[int64](b.Cols[0])[row], string(b.Cols[1].BytesAt(row))))
				}
			}
			if err := out.Write(b); err != nil {
				t.Fatal(err)
			}
			if i == 0 && !soon && len(to.sent) < 2 {
				t.Fatal("the first rows wait")
			}
			if i == 0 && soon && b.Rows() <= smallRows && len(to.sent) > 0 {
				t.Fatal("the first rows go alone")
			}
		}
		if err := out.Close(); err != nil {
			t.Fatal(err)
		}
		in := NewBatchReader(to, schema)
		defer in.Close()
		at := 0
		for {
			b, err := in.Next()
			if err != nil {
				t.Fatal(err)
			}
			if b == nil {
				break
			}
			for row := range b.Len {
				if got := fmt.Sprint(columnar.Values[int64](b.Cols[0])[row], string(b.Cols[1].BytesAt(row))); at >= len(want) || got != want[at] {
					t.Fatalf("row %d is %s", at, got)
				}
				at++
			}
		}
		if at != len(want) {
			t.Fatalf("%d rows came, %d were sent", at, len(want))
		}
	})
}

func textBatch(t *rapid.T, from int64, n int) *columnar.Batch {
	b := numbers(from, n)
	text, err := columnar.NewBuilder(catalog.Text)
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		if err := text.AppendBytes(fmt.Appendf(nil, "text %d", i)); err != nil {
			t.Fatal(err)
		}
	}
	b.Cols = append(b.Cols, text.Finish())
	if rapid.Bool().Draw(t, "filtered") {
		b.Sel = []int32{}
		for row := 0; row < n; row += 3 {
			b.Sel = append(b.Sel, int32(row))
		}
	}
	return b
}

// The dictionary of a column of NULLs may have no entry that its codes name.
func TestGatheringNullsOfAnEmptyDictionary(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.BinaryTypes.String, Nullable: true}}, nil)
	nulls := func(sel []int32) *columnar.Batch {
		return &columnar.Batch{Len: 3, Sel: sel, Cols: []*columnar.Vector{{
			Type: arrow.BinaryTypes.String, Len: 3, Valid: []byte{0}, Codes: []int32{0, 0, 0},
			Dict: &columnar.Vector{Type: arrow.BinaryTypes.String, Offsets: []int32{0}},
		}}}
	}
	to := &forwardStream{}
	out := NewBatchWriter(to, schema, nil)
	for _, b := range []*columnar.Batch{nulls(nil), nulls(nil), nulls([]int32{1, 2})} {
		if err := out.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	in := NewBatchReader(to, schema)
	defer in.Close()
	rows := 0
	for {
		b, err := in.Next()
		if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			break
		}
		for row := range b.Len {
			if !b.Cols[0].IsNull(row) {
				t.Errorf("row %d is not NULL", rows+row)
			}
		}
		rows += b.Len
	}
	if rows != 8 {
		t.Errorf("%d rows came, 8 were sent", rows)
	}
}

func TestManySingleRowsMakeFewMessages(t *testing.T) {
	to := &forwardStream{}
	out := NewBatchWriter(to, forwardSchema, nil)
	for i := range 100_000 {
		if err := out.Write(numbers(int64(i), 1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	if len(to.sent) > 40 {
		t.Errorf("%d messages", len(to.sent))
	}
}

// TestClientBatchesShareMessages writes vectors of every encoding, in the types that a client gets.
func TestClientBatchesShareMessages(t *testing.T) {
	defer threshold.Shrink()()
	batches, messages := 0, 0
	for seed := range uint64(200) {
		g := vectest.NewGenerator(seed)
		schema := vectest.Schema(vectest.KeyTypes[int(seed)%len(vectest.KeyTypes)], catalog.Text)
		public, to := vectest.PublicSchema(schema), &forwardStream{}
		out := NewBatchWriter(to, public, nil)
		out.ForClient()
		var want, got []vectest.Row
		for range 30 {
			for _, b := range g.Batches(schema, 1+g.IntN(12)) {
				if err := out.Write(b); err != nil {
					t.Fatal(err)
				}
				want, batches = append(want, vectest.RowsOf(b)...), batches+1
			}
		}
		if err := out.Close(); err != nil {
			t.Fatal(err)
		}
		messages += len(to.sent)
		in := vectest.Must(flight.NewRecordReader(to))
		for in.Next() {
			got = append(got, vectest.RowsOf(vectest.Must(new(columnar.Importer).FromRecord(in.RecordBatch(), schema)))...)
		}
		in.Release()
		vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(want))
	}
	if 3*messages > batches {
		t.Errorf("%d batches made %d messages", batches, messages)
	}
}

func TestClientMessagesNearlyFillAMebibyte(t *testing.T) {
	schema, to := vectest.Schema(catalog.BigInt), &forwardStream{}
	out := NewBatchWriter(to, schema, nil)
	out.ForClient()
	for range 150 {
		if err := out.Write(vectest.IntBatch(make([]int64, columnar.BatchRows)...)); err != nil {
			t.Fatal(err)
		}
	}
	first, last := len(to.sent[1].DataBody), len(to.sent[len(to.sent)-1].DataBody)
	if first != 8*columnar.BatchRows || last < 900<<10 || last > 1020<<10 {
		t.Errorf("the first message has %d bytes, and the last one %d", first, last)
	}
}

// slowStream encodes messages at once, but reads their bytes two messages later, as a transport may.
type slowStream struct {
	forwardStream
	waiting []mem.BufferSlice
}

func (s *slowStream) SendMsg(m any) error {
	s.waiting = append(s.waiting, vectest.Must(newCodec().Marshal(m)))
	return s.deliver(2)
}

func (s *slowStream) deliver(left int) error {
	for ; len(s.waiting) > left; s.waiting = s.waiting[1:] {
		m := &flight.FlightData{}
		if err := newCodec().Unmarshal(s.waiting[0], m); err != nil {
			return err
		}
		s.waiting[0].Free()
		s.sent = append(s.sent, m)
	}
	return nil
}

func TestClientMessagesKeepTheirMemoryUntilSent(t *testing.T) {
	schema, batches := exectest.NumberedBy(3001, 250_000, func(i int) int64 { return int64(i) })
	to := &slowStream{}
	out := NewBatchWriter(to, schema, nil)
	out.ForClient()
	for _, b := range batches {
		if err := out.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(out.Close(), to.deliver(0)); err != nil {
		t.Fatal(err)
	}
	in, rows := NewBatchReader(to, schema), 0
	defer in.Close()
	for b := vectest.Must(in.Next()); b != nil; b = vectest.Must(in.Next()) {
		for row, key := range columnar.Values[int64](b.Cols[0])[:b.Len] {
			if text := b.Cols[2].BytesAt(row); key != int64(rows) || !bytes.Equal(text, batches[rows/3001].Cols[2].BytesAt(rows%3001)) {
				t.Fatalf("row %d is %d, %q", rows, key, text)
			}
			rows++
		}
	}
	if rows != 250_000 {
		t.Errorf("%d rows came", rows)
	}
}
