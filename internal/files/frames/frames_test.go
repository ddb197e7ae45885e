package frames

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
)

var (
	bound = arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.BigInt}, {Name: "s", Type: catalog.Text, Nullable: true}}, nil)
	coded = &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: catalog.Text}
	sent  = arrow.NewSchema([]arrow.Field{bound.Field(0), {Name: "s", Type: coded, Nullable: true}}, nil)
)

// replyOf returns a reply with records of these lengths. n counts the rows, and s is always "a".
func replyOf(t testing.TB, outcome string, lengths ...int) []byte {
	var out bytes.Buffer
	w, b := ipc.NewWriter(&out, ipc.WithSchema(sent)), array.NewRecordBuilder(memory.DefaultAllocator, sent)
	var err error
	n := int64(0)
	for _, length := range lengths {
		for range length {
			b.Field(0).(*array.Int64Builder).Append(n)
			err = errors.Join(err, b.Field(1).(*array.BinaryDictionaryBuilder).AppendString("a"))
			n++
		}
		err = errors.Join(err, w.Write(b.NewRecordBatch()))
	}
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return append(out.Bytes(), outcome+"\n"...)
}

// drain returns the values of n.
func drain(b *batches) (numbers []int64, _ error) {
	for {
		batch, err := b.Next()
		if batch == nil {
			return numbers, err
		}
		if s := batch.Cols[1]; batch.Len > columnar.BatchRows || !s.IsNull(0) && string(s.BytesAt(0)) != "a" {
			return nil, sqlstate.New(sqlstate.DataCorrupted, "the batch is too long, or its dictionary was overwritten")
		}
		numbers = append(numbers, columnar.Values[int64](batch.Cols[0])[:batch.Len]...)
	}
}

func scan(data []byte, rows int64, fields []arrow.Field) ([]int64, error) {
	r, err := readReply(context.Background(), bytes.NewReader(data), func() {})
	if err != nil {
		return nil, err
	}
	defer r.close()
	b := &batches{reply: r, fields: fields, missing: rows}
	if err := b.checkTypes(); err != nil {
		return nil, err
	}
	return drain(b)
}

func TestRecordsOfAnySize(t *testing.T) {
	const large = growthBytes/8 + 1
	numbers, err := scan(replyOf(t, "{}", 3, 0, large, 2), large+5, bound.Fields())
	if err != nil || len(numbers) != large+5 || !slices.IsSorted(numbers) || numbers[large+4] != large+4 {
		t.Fatalf("%d rows, %v", len(numbers), err)
	}
}

func TestBadReplies(t *testing.T) {
	good := replyOf(t, "{}", 2, 1)
	for end := range good {
		if _, err := scan(good[:end], 3, bound.Fields()); sqlstate.CodeOf(err) != sqlstate.IOError {
			t.Fatalf("a reply that ends at byte %d of %d: %v", end, len(good), err)
		}
	}
	failure := `{"error": "no", "sqlstate": "42804"}`
	for name, c := range map[string]struct {
		data   []byte
		rows   int64
		fields []arrow.Field
		want   sqlstate.Code
	}{
		"too few rows":    {good, 4, bound.Fields(), sqlstate.ProtocolViolation},
		"too many rows":   {good, 2, bound.Fields(), sqlstate.ProtocolViolation},
		"more columns":    {good, 3, bound.Fields()[:1], sqlstate.ProtocolViolation},
		"another type":    {good, 3, []arrow.Field{bound.Field(1), bound.Field(0)}, sqlstate.ProtocolViolation},
		"a bad last line": {replyOf(t, "[", 3), 3, bound.Fields(), sqlstate.ProtocolViolation},
		"a long header":   {[]byte("\xff\xff\xff\xff\xff\xff\xff\x7f"), 3, nil, sqlstate.ProtocolViolation},
		"a late failure":  {replyOf(t, failure, 3), 3, bound.Fields(), sqlstate.DatatypeMismatch},
		"a first failure": {[]byte("\xff\xff\xff\xff\x00\x00\x00\x00" + failure + "\n"), 3, nil, sqlstate.DatatypeMismatch},
	} {
		if _, err := scan(c.data, c.rows, c.fields); sqlstate.CodeOf(err) != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

func FuzzReply(f *testing.F) {
	good := replyOf(f, "{}", 2, 1)
	for i := range good {
		damaged := slices.Clone(good)
		damaged[i] ^= 0x81
		f.Add(damaged)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		numbers, err := scan(data, 3, bound.Fields())
		if err == nil && len(numbers) != 3 || err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
			t.Fatalf("%d rows, %v", len(numbers), err)
		}
	})
}

// serve answers each request at a new socket.
func serve(t *testing.T, answer func(request) []byte) string {
	dir, err := os.MkdirTemp("", "frames") // The name of t.TempDir may be too long for a socket.
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			var q request
			if line, _ := bufio.NewReader(conn).ReadBytes('\n'); json.Unmarshal(line, &q) == nil {
				_, _ = conn.Write(answer(q))
			}
			_, _ = conn.Read(make([]byte, 1)) // until the server hangs up
			_ = conn.Close()
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
		_ = os.RemoveAll(dir)
	})
	return l.Addr().String()
}

func TestPartsBecomeRanges(t *testing.T) {
	description, tail := replyOf(t, `{"rows": 131075}`), replyOf(t, "{}", 3)
	socket := serve(t, func(q request) []byte {
		if q.Start == partRows && q.Stop == partRows+3 && slices.Equal(q.Columns, []int{0, 1}) {
			return tail
		}
		return description
	})
	frame, schema, err := Describe(t.Context(), socket, "f")
	if err != nil || !schema.Equal(sent) {
		t.Fatal(schema, err)
	}
	files, err := frame.Files(2)
	if err != nil || len(files[0].Parts) != 2 || !IsFrame(&files[0]) {
		t.Fatal(files, err)
	}
	rows, err := Open(t.Context(), &files[0], bound, []int{1}, []int{0, 1})
	if err != nil {
		t.Fatal(err)
	}
	numbers, err := drain(rows.(*batches))
	if err = errors.Join(err, rows.Close()); err != nil || len(numbers) != 3 {
		t.Fatal(numbers, err)
	}
}

func TestCancelEndsTheWait(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	socket := serve(t, func(request) []byte {
		cancel()
		return nil
	})
	if _, _, err := Describe(ctx, socket, "f"); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}
