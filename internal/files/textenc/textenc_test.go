package textenc

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

func asUTF16(t testing.TB, text string, order unicode.Endianness, bom unicode.BOMPolicy) string {
	t.Helper()
	out, err := unicode.UTF16(order, bom).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestScript(t *testing.T) {
	const text = "SELECT 'größe 🪿 \uFFFD';\r\n"
	ascii := strings.Repeat("-- a comment\n", 20_000)
	for name, tc := range map[string]struct{ in, want, err string }{
		"UTF-8":                 {in: text, want: text},
		"UTF-8 with a mark":     {in: "\uFEFF" + text, want: text},
		"UTF-16LE":              {in: asUTF16(t, text, unicode.LittleEndian, unicode.UseBOM), want: text},
		"UTF-16BE":              {in: asUTF16(t, text, unicode.BigEndian, unicode.UseBOM), want: text},
		"UTF-16LE without mark": {in: asUTF16(t, text, unicode.LittleEndian, unicode.IgnoreBOM), want: text},
		"UTF-16BE without mark": {in: asUTF16(t, text, unicode.BigEndian, unicode.IgnoreBOM), want: text},
		"Windows-1252":          {in: "gr\xf6\xdfe \x80", want: "größe €"},
		"late Windows-1252":     {in: ascii + "caf\xe9", want: ascii + "café"},
		"late UTF-8":            {in: ascii + "café", want: ascii + "café"},
		"empty":                 {},
		"damaged UTF-8":         {in: "é é\n\xe9", err: "line 2"},
		"unpaired surrogate":    {in: "\xff\xfea\x00\n\x00\x00\xd8b\x00", err: "line 2"},
		"odd length":            {in: "\xff\xfea\x00b", err: "line 1"},
		"Windows-1251":          {in: "\xcf\xf0\xe8\xe2\xe5\xf2 \xec\xe8\xf0", err: "cannot be detected"},
		"mixed":                 {in: "caf\xe9\n" + ascii + strings.Repeat("café\n", 5000), err: "cannot be detected"},
		"UTF-32":                {in: "\xff\xfe\x00\x00a\x00\x00\x00", err: "UTF-32"},
	} {
		got, err := Script([]byte(tc.in))
		if got != tc.want || (err != nil) != (tc.err != "") || err != nil && !strings.Contains(err.Error(), tc.err) {
			t.Errorf("%s: got %.40q, %v; want %.40q, %q", name, got, err, tc.want, tc.err)
		}
	}
}

func TestExplicitEncoding(t *testing.T) {
	for _, tc := range []struct{ name, in, want string }{
		{"cp1251", "\xec\xe8\xf0", "мир"},
		{"WIN1252", "caf\xe9", "café"},
		{"latin-1", "\xc3\xa9", "Ã©"},
		{"Shift_JIS", "\x93\xfa\x96\x7b", "日本"},
		{"shift_jis", "\x93", "\xff\xbf\xbd"},
		{"utf-16", "\xfe\xff\x00a", "a"},
		{"UTF16", "a\x00", "a"},
		{"utf8", "\xef\xbb\xbfa\xe9", "a\xe9"},
	} {
		encoding, ok := Lookup(tc.name)
		if !ok {
			t.Fatalf("%s is unknown", tc.name)
		}
		r, err := NewReader(iotest.OneByteReader(strings.NewReader(tc.in)), encoding)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != tc.want {
			t.Errorf("%s: got %q, %v; want %q", tc.name, got, err, tc.want)
		}
	}
	if _, ok := Lookup("klingon"); ok {
		t.Error("an unknown encoding was accepted")
	}
}

func FuzzScript(f *testing.F) {
	f.Add([]byte("caf\xe9"))
	f.Add([]byte("\xff\xfea\x00\x3d\xd8\x00\xde"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Script(data)
		if err == nil && (!utf8.ValidString(text) || strings.Contains(text, "\x00")) {
			t.Fatalf("%q became %q", data, text)
		}
		if FirstInvalid(data) < 0 && text != string(bytes.TrimPrefix(data, []byte("\uFEFF"))) {
			t.Fatalf("valid UTF-8 %q became %q, %v", data, text, err)
		}
	})
}
