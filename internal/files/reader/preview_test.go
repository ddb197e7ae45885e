package reader

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/files/source"
)

// countedFile counts the bytes that are read from a file, by one goroutine.
type countedFile struct {
	source.File
	read *int
}

func (f countedFile) OpenRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	r, err := f.File.OpenRange(ctx, offset, length)
	return countedReader{r, f.read}, err
}

type countedReader struct {
	io.ReadCloser
	read *int
}

func (r countedReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	*r.read += n
	return n, err
}

func TestPreviewsReadASample(t *testing.T) {
	row := func(v string) []byte { return []byte(strings.Repeat("a", 200) + ";" + v + "\n") }
	for _, tc := range []struct {
		name, usual, middle, last string
		typ                       string
		sampled                   bool
	}{
		{"uniform", "1", "1", "1", "bigint", true},
		{"the end is sampled", "1", "1", "x", "text", true},
		{"a rare value is missed", "1", "1.5", "1", "bigint", true},
		{"the order of dates is open", "03/04/2024", "25/04/2024", "03/04/2024", "date", false},
		{"the end decides the order", "03/04/2024", "03/04/2024", "25/04/2024", "date", true},
	} {
		third := bytes.Repeat(row(tc.usual), minPreviewBytes/3/200)
		data := slices.Concat([]byte("name;v\n"), third, row(tc.middle), third, third, row(tc.last))
		file := countedFile{source.Memory("t.csv", data), new(int)}
		d, err := Inspect(t.Context(), []source.File{file}, Options{Extended: Extended{PreviewRows: 5}})
		if err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}
		if typ := catalog.TypeName(d.Schema.Field(1).Type); typ != tc.typ || d.Sampled != tc.sampled {
			t.Errorf("%s: the type is %s, and sampled is %t", tc.name, typ, d.Sampled)
		}
		if *file.read == 0 || d.Sampled && *file.read > len(data)/4 {
			t.Errorf("%s: %d of %d bytes were read", tc.name, *file.read, len(data))
		}
		if notices := strings.Join(d.Notices, "\n"); tc.last == "x" && !strings.Contains(notices, `"x" is not like`) {
			t.Errorf("%s: the notices must name the value without a line: %s", tc.name, notices)
		}
	}
}

func TestPreviewReportsABadRowWithItsLine(t *testing.T) {
	rows := bytes.Repeat([]byte(strings.Repeat("a", 253)+",1\n"), minPreviewBytes/256)
	_, err := Inspect(t.Context(), one("t.csv", slices.Concat([]byte("name,v\n"), rows, []byte("a,1,2\n"))), Options{Extended: Extended{PreviewRows: 5}})
	if err == nil || !strings.Contains(err.Error(), "line 65538") {
		t.Errorf("got %v", err)
	}
}

func TestTimesOfDay(t *testing.T) {
	for value, want := range map[string]string{
		"9:30": "time", "09:30:00": "time", "23:59:59.123456000": "time",
		"24:00": "text", "9:5": "text", "9:60": "text", "9:30:": "text", "9:30:60": "text", "9:30:00.": "text", "9:30.5": "text",
		"9:30:00.1234567": "text", "9:30 AM": "text", "9:30:00+02": "text", "930": "text", "2024-01-01": "text",
	} {
		for name, text := range map[string]string{"t.csv": "id,v\n1,10:15\n2," + value + "\n", "t.jsonl": `{"id":1,"v":"10:15"}{"id":2,"v":"` + value + `"}`} {
			r, err := readAll(one(name, []byte(text)), Options{Extended: Extended{Times: true}}, ReadOptions{})
			if err != nil || !strings.HasPrefix(r.columns, "id bigint, v "+want) || len(r.rows) != 2 {
				t.Errorf("%s in %s: got %v, %v", value, name, r, err)
			}
			if r, err = readAll(one(name, []byte(text)), Options{}, ReadOptions{}); err != nil || r.columns != "id bigint, v text" {
				t.Errorf("%s in %s without the option: got %v, %v", value, name, r, err)
			}
		}
	}
}
