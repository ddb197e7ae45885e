package jsonpath

import (
	"context"
	"strings"
	"testing"
	"unicode/utf8"

	"skein/internal/base/jsondoc"
	"skein/sqlstate"
)

// budget cancels an evaluation after so many checks.
type budget int

func (b *budget) Interrupted() error {
	if *b--; *b < 0 {
		return context.Canceled
	}
	return nil
}

func prepare(t testing.TB, path, document string, checks budget) func() ([]Item, error) {
	p, err := Parse(path)
	if err != nil {
		return func() ([]Item, error) { return nil, err }
	}
	v, err := new(jsondoc.Parser).Parse([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	e := &Evaluator{Interrupter: &checks, Variables: v}
	return func() ([]Item, error) { return e.Query(p, v) }
}

const sample = `{"a": [1, -2.50, "x\n", null, {"b": [true, 7]}], "d": "2024-02-29T10:00:00+01:00", "n": "1e3"}`

// FuzzPath checks that a path's canonical text is a fixed point, and that all items are in normal form.
func FuzzPath(f *testing.F) {
	for _, path := range []string{
		`strict $.a[0 to last - 1, 0x1] ? (@ > .5e0 && !(@ == null) || exists (@.b))`, `-$.a[1].abs() / 3 % 2 * (1 + $n.number())`,
		`$.**{1 to last} ? (@ like_regex "^\u0078" flag "i" || (@ starts with "\x41") is unknown)`, `$.keyvalue()."value".type() /* c */`,
		`$.d.datetime("YYYY-MM-DD\"T\"HH24:MI:SSTZH:TZM") < $.d.timestamp_tz(2)`, `$.n.double().decimal(6, -2).floor().string().boolean()`,
	} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Parse(text)
		if err != nil || !utf8.ValidString(text) || strings.Contains(text, "\x00") || len(text) > 1000 {
			return
		}
		canonical := string(p.Append(nil))
		if again, err := Parse(canonical); err != nil || string(again.Append(nil)) != canonical {
			t.Fatalf("%q prints as %q, which does not print as itself: %v", text, canonical, err)
		}
		items, _ := prepare(t, text, sample, 100)()
		for _, it := range items {
			if normal, err := new(jsondoc.Parser).Normalize(nil, it.JSON); err != nil || string(normal) != string(it.JSON) {
				t.Fatalf("%q yields %s: %v", text, it.JSON, err)
			}
		}
	})
}

func TestBounds(t *testing.T) {
	doubling := "$" + strings.Repeat("[0,0]", 40)
	for name, path := range map[string]string{
		"tokens":   strings.Repeat("(", maxTokens+1),
		"digits":   "1e100000 + 1e100000 + 1e100000",
		"items":    doubling + "[*]",
		"computed": "(1e100000)" + doubling[1:] + ".string()",
	} {
		document := strings.Repeat("[", 41) + strings.Repeat("1, ", 999) + "1" + strings.Repeat("]", 41)
		if _, err := prepare(t, path, document, 1<<30)(); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := prepare(t, "$ ? (exists ("+doubling+".a))", "1", 10)(); err != context.Canceled {
		t.Errorf("a canceled filter returns %v", err)
	}
}

func BenchmarkFilter(b *testing.B) {
	query := prepare(b, `$.a[*] ? (@ * 2 + 1 > 0 || @.b[last] == 7)`, sample, 1<<30)
	b.ReportAllocs()
	for b.Loop() {
		if items, err := query(); err != nil || len(items) != 2 {
			b.Fatal(items, err)
		}
	}
}
