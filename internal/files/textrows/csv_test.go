package textrows

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"skein/internal/files/textenc"
)

var plain = Dialect{Delimiter: ",", Quote: '"'}

type scanned struct {
	lines  []int64
	fields [][]string
	raw    []string
	bad    []BadRow
}

func scanAll(s Scanner) (out scanned, _ error) {
	var b Block
	for {
		if more, err := s.Next(&b); !more {
			return out, err
		}
		for _, r := range b.Rows {
			var fields []string
			for _, c := range b.Fields(r) {
				fields = append(fields, string(c.Text(b.Data)))
			}
			out.lines, out.fields, out.raw = append(out.lines, r.Line), append(out.fields, fields), append(out.raw, string(b.Raw(r)))
		}
		out.bad = append(out.bad, b.Bad...)
	}
}

// A block may end at any byte of a row.
func TestRowsAcrossBlocks(t *testing.T) {
	for _, tc := range []struct {
		dialect Dialect
		row     string
		want    []string
		lines   int64
	}{
		{plain, "\"a\"\"b\r\nc\" ,é\r\r\n", []string{"a\"b\r\nc", "é"}, 2},
		{Dialect{Delimiter: "§§", Quote: '"', Escape: '\\', BareCR: true}, "\"\\\\\\\"\r\"§§§x\r", []string{"\\\"\r", "§x"}, 2},
		{Dialect{Delimiter: ",", Comment: "//", SkipSpace: true}, "// \"\n  \"a,  b\n", []string{"\"a", "b"}, 2},
	} {
		for cut := range len(tc.row) + 1 {
			first := strings.Repeat("x", blockBytes-cut-len(tc.dialect.Delimiter)-1) + tc.dialect.Delimiter + "\n"
			got, err := scanAll(NewCSV(strings.NewReader(first+tc.row+tc.row), tc.dialect, Shape{Width: 2}, DefaultMaxRow))
			if err != nil || len(got.fields) != 3 || len(got.bad) > 0 {
				t.Fatalf("%q cut at %d: %d rows, %v, %v", tc.row, cut, len(got.fields), got.bad, err)
			}
			if !slices.Equal(got.fields[1], tc.want) || !slices.Equal(got.fields[2], tc.want) || got.lines[2]-got.lines[1] != tc.lines {
				t.Errorf("%q cut at %d: %q in lines %v", tc.row, cut, got.fields[1:], got.lines)
			}
		}
	}
}

func TestRandomRowsEqualWhatWasWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var text bytes.Buffer
	w := csv.NewWriter(&text)
	var want [][]string
	for i := range 40_000 {
		row := []string{fmt.Sprint(i), "", ""}
		for f := 1; f < 3; f++ {
			for range random.IntN(12) {
				row[f] += []string{"abc", "\"", ",", "\n", "\r\n", " ", "é", "\t"}[random.IntN(8)]
			}
		}
		if i%15_000 == 7 {
			row[1] = strings.Repeat(row[1]+"long\"\n", blockBytes/4)[:3*blockBytes/2]
			row[1] = strings.ToValidUTF8(row[1], "")
		}
		want = append(want, row)
	}
	if err := w.WriteAll(want); err != nil {
		t.Fatal(err)
	}
	got, err := scanAll(NewCSV(&text, plain, Shape{Width: 3}, DefaultMaxRow))
	if err != nil || len(got.bad) > 0 || !slices.EqualFunc(got.fields, want, slices.Equal) {
		t.Fatalf("%d of %d rows, %d bad, %v", len(got.fields), len(want), len(got.bad), err)
	}
}

// endless repeats a text.
type endless struct {
	text string
	at   int
}

func (e *endless) Read(p []byte) (int, error) {
	n := copy(p, e.text[e.at:])
	e.at = (e.at + n) % len(e.text)
	return n, nil
}

func TestRowLimitBoundsMemory(t *testing.T) {
	const limit = 4 << 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var b Block
	s := NewCSV(io.MultiReader(strings.NewReader("1,\"open\n"), &endless{text: "2,b\n"}), plain, Shape{Width: 2}, limit)
	if _, err := s.Next(&b); err != nil || len(b.Bad) != 1 || !errors.Is(b.Bad[0].Err, ErrUnclosed) || b.Rows[0].Line != 2 {
		t.Errorf("an unclosed quote: %v, %v", b.Bad, err)
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 10*limit {
		t.Errorf("%d bytes were allocated", after.TotalAlloc-before.TotalAlloc)
	}
	for name, s := range map[string]Scanner{
		"a CSV line":     NewCSV(&endless{text: ",,,,,,,,"}, plain, Shape{Width: 2}, limit),
		"a JSON line":    NewJSON(&endless{text: `{"a":`}, Lines, 1, limit),
		"a JSON nesting": NewJSON(&endless{text: "{\"a\":\n"}, Sequence, 1, limit),
	} {
		if _, err := s.Next(&b); !errors.Is(err, ErrTooLong) {
			t.Errorf("%s without an end: %v", name, err)
		}
	}
}

func TestJSONRecordsAcrossBlocks(t *testing.T) {
	const record, n = `{"a": "}\"]", "b": [{}, 1234567890]}`, 70_000
	for form, text := range map[JSONForm]string{
		Lines:    strings.Repeat(record+"\r\n", n),
		Sequence: "[" + strings.Repeat(record+",\r", n-1) + record + "]\n",
	} {
		if found := DetectJSONForm([]byte(text[:1000])); found != form {
			t.Errorf("%s is detected as %s", form, found)
		}
		got, err := scanAll(NewJSON(strings.NewReader(text), form, 2, DefaultMaxRow))
		if err != nil || len(got.raw) != n || got.lines[n-1] != n || len(slices.Compact(got.raw)) != 1 || got.raw[0] != record {
			t.Errorf("%s: %d records, %v", form, len(got.lines), err)
		}
	}
}

// FuzzCSV compares the scanner with encoding/csv, on the input that both read alike.
func FuzzCSV(f *testing.F) {
	f.Add("a,b\n\"c\"\"\n\",\n", byte(0))
	f.Add("\"a\\\"\"x\r\"", byte(7))
	f.Fuzz(func(t *testing.T, text string, features byte) {
		d := Dialect{Delimiter: ",", Quote: '"', Escape: '\\' * (features & 1), BareCR: features&2 != 0, SkipSpace: features&4 != 0}
		got, err := scanAll(NewCSV(strings.NewReader(text), d, Shape{}, DefaultMaxRow))
		if err != nil {
			t.Fatal(err)
		}
		r := csv.NewReader(strings.NewReader(text))
		r.FieldsPerRecord = -1
		want, err := r.ReadAll()
		if err != nil || d != plain || strings.Contains(text, "\r") || textenc.FirstInvalid([]byte(text)) >= 0 {
			return
		}
		var rows [][]string
		for i, fields := range got.fields {
			if got.raw[i] != "" { // encoding/csv skips empty lines
				rows = append(rows, fields)
			}
		}
		if len(got.bad) > 0 || !slices.EqualFunc(rows, want, slices.Equal) {
			t.Fatalf("%q: got %q and %v, want %q", text, rows, got.bad, want)
		}
	})
}
