package textrows

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestDetectJSONForm(t *testing.T) {
	for head, want := range map[string]JSONForm{
		`{"a":[{"b":1},` + "\n" + `{"b":NaN},` + "\n" + `{"b":"cu`: Sequence,
		`{"a":1}` + "\n" + `{"a":` + "\n2}":                        Sequence,
		`{"a":1` + "\n" + `{"a":2}` + "\n":                         Lines,
		`{"a":1}` + "\n" + `{"a":` + "\n" + `{"a":2}` + "\n":       Lines,
		`{"a":1}` + "\n" + `{"a":2}` + "\n" + `{"a`:                Lines,
	} {
		if got := DetectJSONForm([]byte(head)); got != want {
			t.Errorf("%q is %s, want %s", head, got, want)
		}
	}
}

// FuzzQuoteNonFinite checks that valid JSON stays as it is, and that the result is valid only
// if the text is valid with numbers in place of the words.
func FuzzQuoteNonFinite(f *testing.F) {
	for _, seed := range []string{`{"a":NaN,"b":[-Infinity,Infinity],"NaN":"\"NaN"}`, `{NaN :1}`, `[NaNa]`, `[1NaN]`, `"\`} {
		f.Add(seed)
	}
	numbers := strings.NewReplacer("-Infinity", " 0 ", "Infinity", " 0 ", "NaN", " 0 ")
	f.Fuzz(func(t *testing.T, text string) {
		DetectJSONForm([]byte(text))
		got := QuoteNonFinite(nil, []byte(text))
		if json.Valid([]byte(text)) && !bytes.Equal(got, []byte(text)) || json.Valid(got) != json.Valid([]byte(numbers.Replace(text))) {
			t.Fatalf("%q became %q", text, got)
		}
	})
}
