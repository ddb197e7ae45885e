package writer

import (
	"io"
	"testing"

	"skein/sqlstate"
)

func TestTextOptions(t *testing.T) {
	schema, b := table(t,
		[3]string{"n", "integer", `[1, null]`},
		[3]string{"day", "date", `["2024-03-25", null]`},
		[3]string{"at", "timestamptz(6)", `["2024-03-25T23:30:00Z", null]`},
		[3]string{"s", "text", `["it's \"a\\\"", ""]`},
		[3]string{"l", "date[]", `[["2024-01-02", null], null]`})
	for _, c := range []struct {
		options Options
		want    string
	}{
		{Options{Format: CSV, NoHeader: true, TextOptions: TextOptions{DateFormat: "%d, %m", TimestampFormat: "%d %H:%M", Zone: "Asia/Tokyo", LineEnd: "\r\n"}},
			`1,"25, 03",26 08:30,"it's ""a\""","{2024-01-02,NULL}"` + "\r\n" + `,,,"",` + "\r\n"},
		{Options{Format: CSV, ForceQuote: []string{"n", "day"}, TextOptions: TextOptions{Quote: "'", TimestampFormat: "%H"}},
			"'n','day',at,s,l\n" + `'1','2024-03-25',23,'it''s "a\"','{2024-01-02,NULL}'` + "\n,,,'',\n"},
		{Options{Format: TSV, NoHeader: true, TextOptions: TextOptions{Escape: `\`, TimestampFormat: "%H"}},
			"1\t2024-03-25\t23\t" + `"it's \"a\\\""` + "\t{2024-01-02,NULL}\n\t\t\t\"\"\t\n"},
		{Options{Format: TSV, NoHeader: true, TextOptions: TextOptions{Quote: NoQuote, TimestampFormat: "%H"}},
			"1\t2024-03-25\t23\t" + `it's "a\"` + "\t{2024-01-02,NULL}\n\t\t\t\t\n"},
		{Options{Format: JSON, TextOptions: TextOptions{Array: true, DateFormat: "%d.%m.", TimestampFormat: "%H"}},
			"[\n\t" + `{"n":1,"day":"25.03.","at":"23","s":"it's \"a\\\"","l":["02.01.",null]}` + ",\n\t" + `{"n":null,"day":null,"at":null,"s":"","l":null}` + "\n]\n"},
	} {
		if got := string(write(t, schema, c.options, b)); got != c.want {
			t.Errorf("%+v gives\n%s\nwant\n%s", c.options, got, c.want)
		}
	}
	if got := string(write(t, schema, Options{Format: JSON, TextOptions: TextOptions{Array: true}})); got != "[]\n" {
		t.Errorf("an array without rows is %q", got)
	}
}

func TestFieldsWithoutQuotes(t *testing.T) {
	options, text := Options{Format: CSV, NoHeader: true, TextOptions: TextOptions{Quote: NoQuote}}, [3]string{"s", "text", `["a, \"b\""]`}
	schema, b := table(t, text)
	if got := string(write(t, schema, options, b)); got != "a, \"b\"\n" {
		t.Errorf("one column is written as %q", got)
	}
	schema, b = table(t, text, [3]string{"n", "integer", `[1]`})
	w, err := New(io.Discard, schema, options)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Write(b); sqlstate.CodeOf(err) != sqlstate.BadCopyFormat {
		t.Errorf("a delimiter in one of two fields gives %v", err)
	}
}

func TestTextOptionsThatDoNotFit(t *testing.T) {
	for _, c := range []struct {
		format      Format
		name, value string
	}{
		{Parquet, "date_format", "%d"}, {XLSX, "timestamp_format", "%H"}, {CSV, "array", "true"}, {JSON, "quote", "'"}, {Spreadsheet, "quote", ""},
		{CSV, "quote", ","}, {CSV, "quote", "<<"}, {CSV, "escape", "é"}, {CSV, "line_end", ";"}, {CSV, "date_format", "dmy"}, {JSON, "array", "maybe"},
	} {
		o := Options{Format: c.format}
		err := o.TextOptions.Set(c.name, c.value)
		if err == nil {
			err = o.Check()
		}
		if sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
			t.Errorf("%v gives %v", c, err)
		}
	}
}
