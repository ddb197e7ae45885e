package arrowipc

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/flightproto/internal/wiretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// checkBehind checks a message behind others.
func checkBehind(sound []*flight.FlightData, d *flight.FlightData, limit int64) error {
	check := NewDataCheck(1 << 20)
	for _, m := range sound {
		if err := check.Check(m); err != nil {
			return err
		}
	}
	check.limit = limit
	return check.Check(d)
}

func TestCheckDataTakesWhatIsSound(t *testing.T) {
	for name, options := range map[string][]ipc.Option{"plain": nil, "LZ4": {ipc.WithLZ4()}, "ZSTD": {ipc.WithZstd()}} {
		messages := wiretest.ManyTypes(t, options...)
		if len(messages) < 3 {
			t.Fatalf("%s: %d messages", name, len(messages))
		}
		check := NewDataCheck(1 << 20)
		for i, d := range messages {
			if err := check.Check(d); err != nil {
				t.Errorf("%s, message %d: %v", name, i, err)
			}
		}
	}
}

// What a reader needs of a batch is what Arrow's writer puts there, whatever the type.
func TestBatchesHaveWhatTheirTypesNeed(t *testing.T) {
	number, text := arrow.PrimitiveTypes.Int32, arrow.BinaryTypes.String
	for _, dt := range []arrow.DataType{
		arrow.Null, number, arrow.PrimitiveTypes.Float64, arrow.BinaryTypes.Binary, text, arrow.FixedWidthTypes.Boolean, catalog.Decimal(38, 2),
		arrow.FixedWidthTypes.Date32, arrow.FixedWidthTypes.Time64us, arrow.FixedWidthTypes.Timestamp_us, arrow.FixedWidthTypes.MonthDayNanoInterval,
		arrow.ListOf(text), arrow.StructOf(arrow.Field{Name: "a", Type: number}, arrow.Field{Name: "b", Type: text}),
		arrow.SparseUnionOf([]arrow.Field{{Name: "x", Type: number, Nullable: true}}, []int8{0}), arrow.DenseUnionOf([]arrow.Field{{Name: "x", Type: text, Nullable: true}}, []int8{0}),
		&arrow.FixedSizeBinaryType{ByteWidth: 3}, arrow.FixedSizeListOf(2, number), arrow.MapOf(text, number), arrow.FixedWidthTypes.Duration_s,
		arrow.BinaryTypes.LargeBinary, arrow.BinaryTypes.LargeString, arrow.LargeListOf(number), arrow.RunEndEncodedOf(number, text),
		arrow.BinaryTypes.BinaryView, arrow.BinaryTypes.StringView, arrow.ListViewOf(number), arrow.LargeListViewOf(text),
		&arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: text},
	} {
		column := array.MakeArrayOfNull(memory.DefaultAllocator, dt, 2)
		record := array.NewRecordBatch(arrow.NewSchema([]arrow.Field{{Name: "a", Type: dt, Nullable: true}}, nil), []arrow.Array{column}, 2)
		messages, check := written(t, record), NewDataCheck(1<<20)
		for _, m := range messages {
			if err := check.Check(m); err != nil {
				t.Errorf("%s: %v", dt, err)
			}
		}
		c := &ipcCheck{buf: messages[len(messages)-1].DataHeader}
		message, _ := rootTable(c.buf)
		batch, _ := c.inner(message, slotHeader)
		_, nodes, _ := c.vector(batch, batchNodes, sizeStruct)
		_, buffers, _ := c.vector(batch, batchBuffers, sizeStruct)
		_, views, _ := c.vector(batch, batchVariadic, sizeLong)
		if want := check.rows; nodes != want.nodes || buffers != want.buffers || views != want.views {
			t.Errorf("%s: %d nodes, %d buffers and %d views are there, %+v are needed", dt, nodes, buffers, views, want)
		}
		record.Release()
		column.Release()
	}
}

func TestCheckDataRefusesWhatWouldTakeAllMemory(t *testing.T) {
	messages := wiretest.ManyTypes(t, ipc.WithLZ4())
	schema, batch := messages[0], messages[len(messages)-1]
	refused := 0
	for _, d := range wiretest.WithLength(schema, 7, 1<<31, 4) { // 7 fields
		if sqlstate.CodeOf(checkBehind(messages[:1], d, 1<<20)) == sqlstate.ProtocolViolation {
			refused++
		}
	}
	if refused == 0 {
		t.Error("2^31 fields are taken")
	}
	refused = 0
	for _, d := range wiretest.WithLength(batch, 2, 1<<40, 8) { // 2 rows
		if sqlstate.CodeOf(checkBehind(messages[:1], d, 1<<20)) == sqlstate.ProgramLimitExceeded {
			refused++
		}
	}
	if refused == 0 {
		t.Error("2^40 rows are taken")
	}
	if err := checkBehind(messages[:1], batch, 8); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("more bytes decompressed than the limit: %v", err)
	}
}

// A reader makes room for what a header claims, also in places that few messages use.
func TestCheckDataSeesWhatReadersSee(t *testing.T) {
	messages := wiretest.ManyTypes(t, ipc.WithLZ4())
	batch := messages[len(messages)-1]
	for name, spoil := range map[string]func(c *ipcCheck, message, batch table){
		"half a slot, for the compression": func(c *ipcCheck, _, batch table) {
			c.buf[batch.vtable] = 4 + 2*batchCompression + 1
		},
		"buffers of a view": func(c *ipcCheck, _, batch table) {
			at, _, _ := c.vector(batch, batchVariadic, sizeLong)
			binary.LittleEndian.PutUint64(c.buf[at:], 1<<40)
		},
		"fewer buffers than the schema needs": func(c *ipcCheck, _, batch table) {
			at, n, _ := c.vector(batch, batchBuffers, sizeStruct)
			binary.LittleEndian.PutUint32(c.buf[at-4:], uint32(n-1))
		},
		"fewer nodes": func(c *ipcCheck, _, batch table) {
			at, n, _ := c.vector(batch, batchNodes, sizeStruct)
			binary.LittleEndian.PutUint32(c.buf[at-4:], uint32(n-1))
		},
		"metadata of a message": func(c *ipcCheck, message, _ table) {
			at, _, _ := c.vector(message, slotMessageMetadata, sizeOffset)
			binary.LittleEndian.PutUint32(c.buf[at-4:], 1<<31)
		},
	} {
		c := &ipcCheck{buf: bytes.Clone(batch.DataHeader)}
		message, _ := rootTable(c.buf)
		table, _ := c.inner(message, slotHeader)
		spoil(c, message, table)
		if err := checkBehind(messages[:1], &flight.FlightData{DataHeader: c.buf, DataBody: batch.DataBody}, 1<<20); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := checkBehind(nil, messages[0], 8); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("more bytes of names than the limit: %v", err)
	}
}

// Whatever the bytes, the check comes to an end without a panic.
func TestCheckDataOfDamage(t *testing.T) {
	testtier.Sequential(t)
	const seed = 1
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	messages := append(wiretest.ManyTypes(t), wiretest.ManyTypes(t, ipc.WithLZ4())...)
	refused := 0
	for range 200_000 {
		d := messages[rng.IntN(len(messages))]
		spoilt := &flight.FlightData{DataHeader: append([]byte(nil), d.DataHeader...), DataBody: d.DataBody}
		for range 1 + rng.IntN(3) {
			spoilt.DataHeader[rng.IntN(len(spoilt.DataHeader))] = byte(rng.Uint32())
		}
		if checkBehind(messages[:1], spoilt, 1<<20) != nil {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no damage was found")
	}
}

// A decoder takes memory for the largest frame before it looks at what is in one.
func TestZstdWindow(t *testing.T) {
	const frame, empty = "\x28\xb5\x2f\xfd", "\x01\x00\x00" // the last block
	for name, tc := range map[string]struct {
		raw  string
		want uint64
	}{
		"a window":          {frame + "\x00\x69" + empty, 1<<23 + 1<<20},
		"one segment":       {frame + "\xe0\x00\x00\x00\x00\x10\x00\x00\x00" + empty, 1 << 36},
		"a small segment":   {frame + "\x20\x07" + empty, 7},
		"behind a frame":    {frame + "\x05\x00\x99" + "\x0a\x00\x00x" + "\x08\x00\x00x" + empty + "\x01\x02\x03\x04" + frame + "\x00\x50" + empty, 1 << 20},
		"behind a skipped":  {"\x5f\x2a\x4d\x18\x02\x00\x00\x00ab" + frame + "\x00\x50" + empty, 1 << 20},
		"nothing but zeros": {strings.Repeat("\x00", 20), 0},
		"cut":               {frame + "\xe3\x00\x00\x00", 0},
	} {
		if got := zstdWindow([]byte(tc.raw)); got != tc.want {
			t.Errorf("%s: %d instead of %d", name, got, tc.want)
		}
	}
}
