package flightproto

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/testing/testtier"
)

// unpackAll reverses packing.
func unpackAll(packed []byte, size uint64) ([]byte, error) {
	u, err := unpackBody(packed, size)
	u.unpack()
	return u.body, err
}

// Any buffer round-trips, and a truncated or damaged one never unpacks to more than its declared size.
func TestPackingRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		packed := packer{tries: true}
		var want []byte
		for range rapid.IntRange(1, 5).Draw(t, "buffers") {
			buffer := anyBuffer(t)
			if _, err := packed.Write(buffer); err != nil {
				t.Fatal(err)
			}
			want = append(want, buffer...)
		}
		got, err := unpackAll(packed.body, uint64(len(want)))
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%d bytes came as %d, error %v", len(want), len(got), err)
		}
		if _, err := unpackAll(packed.body, uint64(len(want)+1)); err == nil {
			t.Fatal("a body was accepted that is longer than its buffers")
		}
		if _, err := unpackAll(packed.body[:len(packed.body)-1], uint64(len(want))); err == nil && len(want) > 0 {
			t.Fatal("a body was accepted that lacks a byte")
		}
		spoilt := slices.Clone(packed.body)
		spoilt[rapid.IntRange(0, len(spoilt)-1).Draw(t, "at")] ^= byte(rapid.IntRange(1, 255).Draw(t, "bits"))
		if got, err := unpackAll(spoilt, uint64(len(want))); err == nil && len(got) != len(want) {
			t.Fatalf("a damaged body has %d bytes instead of %d", len(got), len(want))
		}
	})
}

// cycle is 66 integers, of which three repeat: two that are short never make a long one
// of few values.
func cycle[T int32 | int64](three ...T) []byte { return columnar.Bytes(slices.Repeat(three, 22)) }

// TestPackingNeverChanges has the bytes of packed buffers: a worker of another release
// that read them differently would go on with wrong numbers.
func TestPackingNeverChanges(t *testing.T) {
	for name, tc := range map[string]struct {
		buffer       []byte
		head, values string // in hexadecimal; the values come 22 times
	}{
		"bytes":              {bytes.Repeat([]byte("abc"), 22), "0042", "616263"},
		"int64 in one byte":  {cycle[int64](-3, 252, -2), "819004" + "fdffffffffffffff", "00ff01"},
		"int64 in two bytes": {cycle[int64](1<<40, 1<<40+0x1234, 1<<40+1), "829004" + "0000000000010000", "0000" + "3412" + "0100"},
		"int64 in four":      {cycle[int64](7, 7+0x12345678, 8), "849004" + "0700000000000000", "00000000" + "78563412" + "01000000"},
		"int64 as it is":     {cycle[int64](0, 0x123456789, 1), "009004", "0000000000000000" + "8967452301000000" + "0100000000000000"},
		"int32 in one byte":  {cycle[int32](-3, 252, -2), "418802" + "fdffffffffffffff", "00ff01"},
		"int32 in two bytes": {cycle[int32](5, 5+0x1234, 6), "428802" + "0500000000000000", "0000" + "3412" + "0100"},
		"int32 as it is":     {cycle[int32](0, 1<<16, 1), "008802", "00000000" + "00000100" + "01000000"},
	} {
		got := packer{tries: true}
		if _, err := got.Write(tc.buffer); err != nil {
			t.Fatal(err)
		}
		want := tc.head + strings.Repeat(tc.values, 22)
		if hex.EncodeToString(got.body) != want {
			t.Errorf("%s is packed as\n%x instead of\n%s", name, got.body, want)
		}
		packed, err := hex.DecodeString(want)
		if err != nil {
			t.Fatal(err)
		}
		if back, err := unpackAll(packed, uint64(len(tc.buffer))); err != nil || !bytes.Equal(back, tc.buffer) {
			t.Errorf("%s is unpacked as %x, %v", name, back, err)
		}
	}
}

// FuzzUnpackBody feeds arbitrary bodies as packed ones, which may be refused or come as
// long as they say.
func FuzzUnpackBody(f *testing.F) {
	packed := packer{tries: true}
	size := uint64(0)
	for _, buffer := range [][]byte{columnar.Bytes(make([]int64, 100)), columnar.Bytes([]int32{5, 1 << 30}), columnar.Bytes(make([]int32, 200))} {
		if _, err := packed.Write(buffer); err != nil {
			f.Fatal(err)
		}
		size += uint64(len(buffer))
	}
	f.Add(packed.body, size)
	f.Fuzz(func(t *testing.T, packed []byte, size uint64) {
		if got, err := unpackAll(packed, size); err == nil && uint64(len(got)) != size {
			t.Fatalf("%d bytes came of %d", len(got), size)
		}
	})
}

// anyBuffer is integers of both sizes in ranges of all widths, or bytes, padded to
// eight as Arrow's buffers are.
func anyBuffer(t *rapid.T) []byte {
	n := rapid.SampledFrom([]int{0, 1, 64, 200, 1000}).Draw(t, "values")
	span := rapid.SampledFrom([]uint64{1, 1 << 8, 1<<8 + 1, 1 << 16, 1 << 31, 1 << 32, math.MaxUint64}).Draw(t, "span")
	least := rapid.SampledFrom([]int64{0, -5, math.MinInt64, math.MaxInt64, math.MinInt32}).Draw(t, "least")
	state := rapid.Uint64().Draw(t, "seed")
	next := func() uint64 {
		state = state*6364136223846793005 + 1442695040888963407
		return (state>>1 ^ state<<40) % span
	}
	if rapid.Bool().Draw(t, "wide") {
		values := make([]int64, n)
		for i := range values {
			values[i] = least + int64(next())
		}
		return columnar.Bytes(values)
	}
	values := make([]int32, n+n%2)
	for i := range values {
		values[i] = int32(least) + int32(next())
	}
	return columnar.Bytes(values)
}

// messageStream takes messages as gRPC's streams do.
type messageStream struct{ forwardStream }

func (s *messageStream) SendMsg(m any) error {
	message := m.(*outgoing)
	return s.Send(&flight.FlightData{FlightDescriptor: message.FlightDescriptor, DataHeader: message.DataHeader, AppMetadata: message.AppMetadata, DataBody: *message.body})
}

// A stream whose reader takes packed bodies has less than half the bytes for rows
// with small numbers, and the same rows.
func TestStreamsArePacked(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.PrimitiveTypes.Int64}}, nil)
	sizes := map[bool]int64{}
	for _, packed := range []bool{false, true} {
		to := &messageStream{}
		out := NewBatchWriter(to, schema, nil)
		if packed {
			out.Pack()
		}
		for i := range 3 {
			if err := out.Write(numbers(int64(i)<<40, 5000)); err != nil {
				t.Fatal(err)
			}
		}
		if err := out.Close(); err != nil {
			t.Fatal(err)
		}
		in := NewBatchReader(to, schema)
		in.from.unpacks = packed
		want := slices.Concat(columnar.Values[int64](numbers(0, 5000).Cols[0]), columnar.Values[int64](numbers(1<<40, 5000).Cols[0]),
			columnar.Values[int64](numbers(2<<40, 5000).Cols[0]))
		if got := allNumbers(t, in); !slices.Equal(got, want) {
			t.Fatalf("%d numbers came, not those of %d that were sent", len(got), len(want))
		}
		if got, sent := in.from.came.String(), out.payloads.sent.String(); got != sent {
			t.Errorf("%s came, %s was sent", got, sent)
		}
		sizes[packed] = in.ReceivedBytes()
		in.Close()
	}
	if sizes[true] > sizes[false]/2 {
		t.Errorf("packed %d bytes, else %d", sizes[true], sizes[false])
	}
}

// allNumbers reads the first column of all batches.
func allNumbers(t *testing.T, in *BatchReader) (all []int64) {
	t.Helper()
	for {
		b, err := in.Next()
		if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			return all
		}
		all = append(all, columnar.Values[int64](b.Cols[0])...)
	}
}

// Columns that are packed already go on as they are, whatever others the batch has, and
// are unpacked for readers that do not take them.
func TestPackedColumnsAreSentAsTheyAre(t *testing.T) {
	const rows = 10_000
	a, b, c := make([]int64, rows), make([]int32, rows), make([]int64, rows)
	text := &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}}
	for i := range rows {
		a[i], b[i], c[i] = 1<<40+int64(i), int32(i%200)-100, int64(i)<<33
		text.Data = append(text.Data, "some text"[:i%10]...)
		text.Offsets = append(text.Offsets, int32(len(text.Data)))
	}
	valid := slices.Repeat([]byte{0b10111101}, columnar.BitmapBytes(rows))
	packing := []columnar.Packing{{Base: 1<<40 - 7, Width: 2}, {Base: -100, Width: 1}, {}, {}}
	packedA, packedB := make([]byte, 2*rows), make([]byte, rows)
	if !columnar.Pack(packedA, a, nil, packing[0]) || !columnar.Pack(packedB, b, nil, packing[1]) {
		t.Fatal("not packed")
	}
	all := []*columnar.Vector{
		{Type: catalog.BigInt, Len: rows, Data: packedA, Valid: valid}, {Type: catalog.Date, Len: rows, Data: packedB},
		{Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(c)}, text,
	}
	same := func(got *columnar.Batch, i, row int) bool {
		return got.Cols[0].IsNull(i) == (row%8 == 1 || row%8 == 6) && columnar.Values[int64](got.Cols[0])[i] == a[row] &&
			columnar.Values[int32](got.Cols[1])[i] == b[row] && columnar.Values[int64](got.Cols[2])[i] == c[row] &&
			(len(got.Cols) == 3 || bytes.Equal(got.Cols[3].BytesAt(i), text.BytesAt(row)))
	}
	for _, columns := range []int{3, 4} {
		for _, packs := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d columns, taken %t", columns, packs), func(t *testing.T) {
				batch := &columnar.PackedBatch{Batch: columnar.Batch{Len: rows, Cols: all[:columns]}, Packed: packing[:columns]}
				bytes := testPackedColumns(t, batch, packs, same)
				if most := int64(2 * rows * (2 + 1 + 8 + 4 + 5 + 1)); packs && bytes > most {
					t.Errorf("%d bytes came, expected at most %d", bytes, most)
				}
			})
		}
	}
}

// testPackedColumns sends a batch twice and returns how many bytes came.
func testPackedColumns(t *testing.T, batch *columnar.PackedBatch, packs bool, same func(got *columnar.Batch, i, row int) bool) int64 {
	t.Helper()
	fields := make([]arrow.Field, len(batch.Cols))
	for i, v := range batch.Cols {
		fields[i] = arrow.Field{Name: fmt.Sprint(i), Type: v.Type, Nullable: true}
	}
	schema := arrow.NewSchema(fields, nil)
	to := &messageStream{}
	out := NewBatchWriter(to, schema, nil)
	out.SendDictionaries()
	if packs {
		out.Pack()
	}
	for range 2 {
		if err := out.WritePacked(batch); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	in := NewBatchReader(to, schema)
	defer in.Close()
	in.from.unpacks = packs
	came := 0
	for b, err := in.Next(); b != nil || err != nil; b, err = in.Next() {
		if err != nil {
			t.Fatal(err)
		}
		for i := range b.Len {
			if row := (came + i) % batch.Len; !same(b, i, row) {
				t.Fatalf("row %d is another", came+i)
			}
		}
		came += b.Len
	}
	if came != 2*batch.Len {
		t.Errorf("%d rows came, not %d", came, 2*batch.Len)
	}
	return in.ReceivedBytes()
}

// A message's metadata is returned with its last rows.
func TestMetadataComesWithTheLastRows(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.PrimitiveTypes.Int64}}, nil)
	to := &messageStream{}
	out := NewBatchWriter(to, schema, nil)
	out.Pack()
	if err := out.WriteLast(numbers(0, columnar.BatchRows+1), []byte("bound")); err != nil {
		t.Fatal(err)
	}
	in := NewBatchReader(to, schema)
	defer in.Close()
	in.from.unpacks = true
	for _, want := range []string{"", "bound"} {
		if b, err := in.Next(); b == nil || err != nil || string(in.Metadata()) != want {
			t.Fatalf("after %v, %v the metadata is %q, expected %q", b, err, in.Metadata(), want)
		}
	}
}

// A packed batch that is too long for a message is cut like others.
func TestLongPackedBatchesAreCut(t *testing.T) {
	testtier.Sequential(t)
	const rows = 3000
	texts := &columnar.Vector{Type: catalog.Text, Len: rows, Dict: &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}}}
	numbers := make([]int64, rows)
	for i := range rows {
		numbers[i] = int64(i % 200)
		texts.Dict.Data = append(texts.Dict.Data, bytes.Repeat([]byte{byte('a' + i%26)}, 9000+i%10)...)
		texts.Dict.Offsets = append(texts.Dict.Offsets, int32(len(texts.Dict.Data)))
		texts.Codes = append(texts.Codes, int32(rows-1-i))
	}
	packing := columnar.Packing{Width: 1}
	packed := make([]byte, rows)
	columnar.Pack(packed, numbers, nil, packing)
	batch := &columnar.PackedBatch{Packed: []columnar.Packing{packing, {}}, Batch: columnar.Batch{Len: rows, Cols: []*columnar.Vector{
		{Type: catalog.BigInt, Len: rows, Data: packed}, texts}}}
	testPackedColumns(t, batch, true, func(got *columnar.Batch, i, row int) bool {
		return columnar.Values[int64](got.Cols[0])[i] == numbers[row] && bytes.Equal(got.Cols[1].BytesAt(i), texts.BytesAt(row))
	})
}

// Batches of a packed stream share their memory, one after the other. Dictionaries,
// which come once for many of them, do not.
func TestPackedStreamsKeepDictionaries(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.PrimitiveTypes.Int64}, {Name: "b", Type: arrow.BinaryTypes.String}}, nil)
	to := &messageStream{}
	out := NewBatchWriter(to, schema, nil)
	out.SendDictionaries()
	out.Pack()
	const rows, batches = 4000, 6
	var want [][]string
	for i := range batches {
		dict := &columnar.Vector{Type: catalog.Text, Len: 1000, Offsets: []int32{0}}
		for k := range dict.Len {
			dict.Data = fmt.Appendf(dict.Data, "value %d of %d", k, i/3)
			dict.Offsets = append(dict.Offsets, int32(len(dict.Data)))
		}
		b := numbers(int64(i)*rows, rows)
		text := &columnar.Vector{Type: catalog.Text, Len: rows, Dict: dict, Codes: make([]int32, rows)}
		for k := range text.Codes {
			text.Codes[k] = int32(k * (i + 1) % dict.Len)
		}
		b.Cols = append(b.Cols, text)
		want = append(want, spelledOut(b))
		if err := out.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	in := NewBatchReader(to, schema)
	defer in.Close()
	in.from.unpacks = true
	for i, rows := range want {
		b, err := in.Next()
		if err != nil || b == nil {
			t.Fatalf("batch %d: %v, %v", i, b, err)
		}
		if !slices.Equal(spelledOut(b), rows) {
			t.Fatalf("batch %d came with other rows", i)
		}
	}
	if in.from.unpacked.memory == nil {
		t.Error("nothing was packed")
	}
}
