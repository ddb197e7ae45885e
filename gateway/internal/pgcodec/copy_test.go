package pgcodec

import (
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/sql/bind"
	"skein/sqlstate"
)

var (
	textCopy   = bind.CopyFormat{Delimiter: '\t', Null: `\N`}
	csvCopy    = bind.CopyFormat{CSV: true, Delimiter: ',', Quote: '"', Escape: '"'}
	binaryCopy = bind.CopyFormat{Binary: true}
)

func with(f bind.CopyFormat, change func(*bind.CopyFormat)) bind.CopyFormat {
	change(&f)
	return f
}

// copyInto returns a COPY into columns a, b and so on.
func copyInto(format bind.CopyFormat, types ...arrow.DataType) *bind.CopyIn {
	c := &bind.CopyIn{Table: &catalog.Table{Name: "t"}, Format: format}
	for i, dt := range types {
		c.Table.Columns, c.Columns = append(c.Table.Columns, catalog.Column{Name: string(rune('a' + i)), Type: dt}), append(c.Columns, i)
	}
	c.Input = c.Table.ArrowSchema()
	for _, marks := range []*[]bool{&c.Format.ForceQuote, &c.Format.ForceNull, &c.Format.ForceNotNull} {
		*marks = append(slices.Clone(*marks), make([]bool, len(types))...)
	}
	return c
}

// inMessages sends data in messages of a size, which share one buffer as those of a connection do.
func inMessages(data string, size int) func() ([]byte, error) {
	var buf []byte
	return func() ([]byte, error) {
		if clear(buf); data == "" {
			return nil, io.EOF
		}
		n := min(size, len(data))
		buf, data = append(buf[:0], data[:n]...), data[n:]
		return buf, nil
	}
}

// recopy reads data, and returns it in another format. A failure adds its SQLSTATE and its place instead.
func recopy(t testing.TB, c *bind.CopyIn, data string, size int, to bind.CopyFormat) (string, error) {
	r := must(NewCopyReader(c, amsterdam(t), inMessages(data, size)))(t)
	schema := c.Table.ArrowSchema()
	to.ForceQuote = append(slices.Clone(to.ForceQuote), make([]bool, schema.NumFields())...)
	w := must(NewCopyWriter(schema, to, amsterdam(t)))(t)
	messages := must(w.AppendStart(nil))(t)
	for {
		b, err := r.Next()
		if err == nil && b != nil {
			messages, err = w.AppendRows(messages, b, 0, b.Len)
		}
		if err != nil {
			return string(sqlstate.CodeOf(err)) + " " + r.Where(), err
		}
		if b == nil {
			break
		}
	}
	var out []byte
	for messages = must(w.AppendEnd(messages))(t); len(messages) > 0; {
		end := 1 + order.Uint32(messages[1:])
		out, messages = append(out, messages[5:end]...), messages[end:]
	}
	return string(out), nil
}

const binaryStart = copySignature + "\x00\x00\x00\x00\x00\x00\x00\x00"

func unhex(digits string) string {
	p, _ := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
	return string(p)
}

// copyCases fill an integer and a text. The rows are wanted in the text format.
var copyCases = []struct {
	format     bind.CopyFormat
	data, want string
}{
	{textCopy, "", ""},
	{textCopy, "1\ta\n\\N\t\n3\t\\N", "1\ta\n\\N\t\n3\t\\N\n"},
	{textCopy, "1\ta\r\n2\tb\r\n", "1\ta\n2\tb\n"},
	{textCopy, "1\ta\r2\tb\r", "1\ta\n2\tb\n"},
	{textCopy, "1\ta\r\n\\.\n", "1\ta\n"},
	{textCopy, "1\t\\\\N\\\t\\\n\\q\\101\\x4a\\xg\\303\\251\\v\n", "1\t\\\\N\\t\\nqAJxgé\\v\n"},
	{textCopy, "1\ta\n\\.\nignored", "1\ta\n"},
	{textCopy, "1\ta\\.\n", `22P04 COPY t, line 1: "1` + "\t" + `a\."`},
	{textCopy, "1\ta\n2\tb\r\n", "22P04 COPY t, line 2"},
	{textCopy, "1\ta\r\n2\tb\n", "22P04 COPY t, line 2"},
	{textCopy, "1\ta\n\n", `22P04 COPY t, line 2: ""`},
	{textCopy, "1\ta\t\n", "22P04 COPY t, line 1: \"1\ta\t\""},
	{textCopy, "1\ta\nx\tb\n3\n", `22P02 COPY t, line 2, column a: "x"`},
	{textCopy, "1\t\xff\n", "22021 COPY t, line 1"},
	{textCopy, "1\t\\0\n", "22021 COPY t, line 1: \"1\t\\0\""},
	{with(textCopy, func(f *bind.CopyFormat) { f.Encoding = "latin1" }), "1\t\xe9\n", "1\té\n"},
	{with(textCopy, func(f *bind.CopyFormat) { f.Encoding = "win1252" }), "1\t\x81\n", "22P05 COPY t, line 1"},
	{csvCopy, "1,\n,\"\"\n\"3\",a\"b,\"\"\"c\\\n", "1\t\\N\n\\N\t\n3\tab,\"c\\\\\n"},
	{csvCopy, "1,\"a\r\n\\.\r\n\"\r\n\\.\r\n", "1\ta\\r\\n\\\\.\\r\\n\n"},
	{csvCopy, "1,\"a\nb\"\nx,c\n", `22P02 COPY t, line 3, column a: "x"`},
	{csvCopy, "1,\"a", `22P04 COPY t, line 1: "1,"a"`},
	{with(csvCopy, func(f *bind.CopyFormat) { f.Escape = '\\' }), `1,"\"` + "\n" + `\\\n"` + "\n2,\\\n", "1\t\"\\n\\\\\\\\n\n2\t\\\\\n"},
	{with(csvCopy, func(f *bind.CopyFormat) { f.ForceNull = []bool{true, true} }), `"",""`, "\\N\t\\N\n"},
	{with(csvCopy, func(f *bind.CopyFormat) { f.ForceNotNull = []bool{false, true} }), ",", "\\N\t\n"},
	{with(csvCopy, func(f *bind.CopyFormat) { f.Header = true }), "\"x\ny\"\n1,a\n", "1\ta\n"},
	{with(csvCopy, func(f *bind.CopyFormat) { f.Header, f.MatchHeader = true, true }), "a,\"b\"\n1,a\n", "1\ta\n"},
	{with(csvCopy, func(f *bind.CopyFormat) { f.Header, f.MatchHeader = true, true }), "b,a\n", `22P04 COPY t, line 1: "b,a"`},
	{binaryCopy, binaryStart + unhex("0002 00000004 00000001 ffffffff 0002 ffffffff 00000000 ffff"), "1\t\\N\n\\N\t\n"},
	{binaryCopy, copySignature + unhex("00000001 00000002 abcd 0002 ffffffff 00000001 61"), "\\N\ta\n"},
	{binaryCopy, "", "22P04 "},
	{binaryCopy, binaryStart + unhex("ffff 00"), "22P04 COPY t, line 1"},
	{binaryCopy, binaryStart + unhex("0001 ffffffff"), "22P04 COPY t, line 1"},
	{binaryCopy, binaryStart + unhex("0002 00000004 0000"), "22P04 COPY t, line 1, column a"},
	{binaryCopy, binaryStart + unhex("0002 00000008 0000000000000001"), "22P03 COPY t, line 1, column a"},
	{binaryCopy, binaryStart + unhex("0002 ffffffff 7fffffff"), "54000 COPY t, line 1, column b"},
}

func TestCopyFromAtAnyMessageSize(t *testing.T) {
	for _, c := range copyCases {
		for size := 1; size <= len(c.data)+1; size++ {
			if got, err := recopy(t, copyInto(c.format, catalog.Integer, catalog.Text), c.data, size, textCopy); got != c.want {
				t.Errorf("%q in messages of %d: %q, %v, want %q", c.data, size, got, err, c.want)
				break
			}
		}
	}
}

func TestCopyToCSV(t *testing.T) {
	in := copyInto(textCopy, catalog.Text)
	const rows = "\\N\n\nx\n\\\\.\n\"\\\\\na\\rb\né\n"
	for want, format := range map[string]bind.CopyFormat{
		"\n\"\"\nx\n\"\\.\"\n\"\"\"\\\"\n\"a\rb\"\né\n": csvCopy,
		"a\nx\n\n\"x\"\n\"\\\\.\"\n\"\\\"\\\\\"\n\"a\rb\"\n\xe9\n": with(csvCopy, func(f *bind.CopyFormat) {
			f.Header, f.Null, f.Escape, f.Encoding = true, "x", '\\', "latin1"
		}),
		"\n\"\"\n\"x\"\n\"\\.\"\n\"\"\"\\\"\n\"a\rb\"\n\"é\"\n": with(csvCopy, func(f *bind.CopyFormat) { f.ForceQuote = []bool{true} }),
	} {
		if got, err := recopy(t, in, rows, 100, format); got != want {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	}
}

func TestCopyReadsWhatItWrites(t *testing.T) {
	for _, s := range samples {
		dt := typeNamed(t, s.typeName)
		want := strings.Repeat(strings.NewReplacer(`\`, `\\`, "\t", `\t`).Replace(s.text)+"\n\\N\n", 2)
		for _, format := range []bind.CopyFormat{textCopy, csvCopy, binaryCopy} {
			data := must(recopy(t, copyInto(textCopy, dt), want, 7, format))(t)
			if got, err := recopy(t, copyInto(format, dt), data, 5, textCopy); got != want {
				t.Errorf("%s as %q: %q, %v, want %q", s.typeName, data, got, err, want)
			}
		}
	}
}

func TestCopyBlamesTheFirstValueOfALaterBatch(t *testing.T) {
	data := strings.Repeat("1\t{1}\n", columnar.BatchRows+5) + "1\t{x}\ny\t{1}\n"
	got, _ := recopy(t, copyInto(textCopy, catalog.Integer, arrow.ListOf(catalog.Integer)), data, 1000, textCopy)
	if want := fmt.Sprintf(`22P02 COPY t, line %d, column b: "{x}"`, columnar.BatchRows+6); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestCopyRefusesAnEndlessLine(t *testing.T) {
	for _, format := range []bind.CopyFormat{textCopy, csvCopy} {
		message := []byte(`"` + strings.Repeat("x\\\n", 100) + `""`)
		r := must(NewCopyReader(copyInto(format, catalog.Text), Style{}, func() ([]byte, error) {
			defer func() { message = message[len(message)-302:] }()
			return message, nil
		}))(t)
		r.in.limit = 1 << 20
		if _, err := r.Next(); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded || cap(r.in.pending) > r.in.limit {
			t.Errorf("%v, with a buffer of %d bytes", err, cap(r.in.pending))
		}
	}
}

// FuzzCopy checks that the size of the messages does not matter, and that the rows survive the text format.
func FuzzCopy(f *testing.F) {
	for i, c := range copyCases {
		f.Add(uint8(i), uint8(0), uint8(i), c.data)
	}
	f.Fuzz(func(t *testing.T, format, first, size uint8, data string) {
		dt := catalog.Integer
		if first > 0 {
			dt = typeNamed(t, samples[int(first)%len(samples)].typeName)
		}
		c := copyInto(copyCases[int(format)%len(copyCases)].format, dt, catalog.Text)
		whole, err := recopy(t, c, data, len(data), textCopy)
		if parts, _ := recopy(t, c, data, int(size)+1, textCopy); parts != whole || sqlstate.CodeOf(err) == sqlstate.InternalError {
			t.Fatalf("whole: %q, %v; in parts: %q", whole, err, parts)
		}
		if err != nil || c.Format.Binary { // The binary format has dates that text cannot have.
			return
		}
		if again, err := recopy(t, copyInto(textCopy, dt, catalog.Text), whole, 64, textCopy); again != whole {
			t.Fatalf("%q reads back as %q, %v", whole, again, err)
		}
	})
}
