package numformat

import (
	"testing"
	"unicode/utf8"

	"skein/internal/types/numeric"
)

func TestParseReadsWhatFormatWrote(t *testing.T) {
	for _, text := range []string{"99999.99", "S00000D00", "FM99,990.00", "99999.99PR", "00000.99MI", "99999V99"} {
		template, err := Compile(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range []int64{0, 5, -5, 1250, -123456, 9999999} {
			written := template.AppendExact(nil, numeric.FromInt64(n, 2))
			if got, err := template.Parse(written); err != nil || got.Cmp(numeric.FromInt64(n, 2)) != 0 {
				t.Errorf("%s: %d was written as %q and read as %v, %v", text, n, written, got, err)
			}
		}
	}
}

func FuzzTemplate(f *testing.F) {
	for _, text := range []string{`FM9,990.09S`, `"a\"b"99V9th`, `9.9EEEE`, `rn`, `L999PR`} {
		f.Add(text, "-1,234.5", int64(-1234), 0.5)
	}
	f.Fuzz(func(t *testing.T, text, input string, n int64, x float64) {
		template, err := Compile(text)
		if err != nil {
			return
		}
		out := template.AppendFloat(template.AppendExact(nil, numeric.FromInt64(n, len(input))), x, 15)
		if utf8.ValidString(text) && !utf8.Valid(out) {
			t.Errorf("wrote %q", out)
		}
		if got, err := template.Parse([]byte(input)); err == nil && !numeric.Valid(got.Append(nil)) {
			t.Errorf("read %v", got)
		}
	})
}
