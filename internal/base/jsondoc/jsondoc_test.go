package jsondoc

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"skein/sqlstate"
)

func TestNormalize(t *testing.T) {
	var p Parser
	for text, want := range map[string]string{
		` {"bb":1,"c":{"y":1,"x":[ ]},"\u0062b":2} `: `{"c": {"x": [], "y": 1}, "bb": 2}`,
		`[1e2,1.50e1,-0,-0.00,12e-4,0e9,-1.5E+3]`:    `[100, 15.0, 0, 0.00, 0.0012, 0, -1500]`,
		`["\ud83d\ude00\/\u000a\u001f<[","{"]`:       `["😀/\n\u001f<[", "{"]`,
	} {
		if got, err := p.Normalize(nil, []byte(text)); err != nil || string(got) != want {
			t.Errorf("Normalize(%s) = %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestLimits(t *testing.T) {
	nested := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	var p Parser
	for _, c := range []struct {
		good, bad string
		code      sqlstate.Code
	}{
		{nested(MaxDepth), nested(MaxDepth + 1), sqlstate.ProgramLimitExceeded},
		{"1e131071", "1e131072", sqlstate.NumericOutOfRange},
		{"1e-16383", "1e-16384", sqlstate.NumericOutOfRange},
		{"1e0000000000000000000001", "1e99999999999999999999", sqlstate.NumericOutOfRange},
		{`"\\u0000"`, `"\u0000"`, untranslatableCharacter},
		{`"\ufffd"`, `"\ud800"`, sqlstate.InvalidText},
		{"1 ", "1 2", sqlstate.InvalidText},
	} {
		if _, err := p.Normalize(nil, []byte(c.good)); err != nil {
			t.Errorf("%.30s: %v", c.good, err)
		}
		if _, err := p.Normalize(nil, []byte(c.bad)); sqlstate.CodeOf(err) != c.code {
			t.Errorf("%.30s: got %v, want %s", c.bad, err, c.code)
		}
	}
	if _, err := p.ParseTop([]byte(nested(MaxDepth + 1))); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("ParseTop of a deep document: %v", err)
	}
}

func TestOrder(t *testing.T) {
	// Groups of equal values, in ascending order.
	groups := strings.Fields(`[] null "" "a" "ab" "b" -10 -1.5 -1=-1.0 -0.01 0=0.0 0.01 1=1.00 1.5 9 10 false true
		[null] [2]=[2.0] [[]] [1,1] {} {"aa":9} {"b":1} {"a":1,"b":1}`)
	for i, left := range groups {
		for j, right := range groups {
			a, b := strings.Split(left, "=")[0], right[strings.IndexByte(right, '=')+1:]
			if got := Compare([]byte(a), []byte(b)); got != cmp.Compare(i, j) {
				t.Errorf("Compare(%s, %s) = %d", a, b, got)
			}
		}
	}
}

func FuzzNormalize(f *testing.F) {
	for _, seed := range []string{`{"b":[1e2,-0.10,null],"a":"\u00e4\n","a":{}}`, `[1,]`, `{"a"}`, `[}`, ``} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if !utf8.Valid(text) {
			return
		}
		var p Parser
		original := string(text)
		_, top := p.ParseTop(text)
		_, full := p.Parse(text)
		if valid := json.Valid(text); valid != (top == nil) || valid != (full == nil) || original != string(text) {
			t.Fatalf("%q is now %q; valid: %v; errors: %v, %v", original, text, valid, top, full)
		}
		once, err := p.Normalize(nil, text)
		if err != nil {
			if sqlstate.CodeOf(err) == sqlstate.InternalError {
				t.Fatal(err)
			}
			return
		}
		if twice, err := p.Normalize(nil, once); err != nil || !bytes.Equal(once, twice) {
			t.Fatalf("%s normalizes again to %s, %v", once, twice, err)
		}
	})
}

func TestLargeIndexIsReserved(t *testing.T) {
	const elements = 10 * smallIndex
	text := []byte("[" + strings.Repeat(`{"a":[1]},`, elements) + "1]")
	reserved := 0
	p := Parser{Reserve: func(bytes int) error { reserved += bytes; return nil }}
	v, err := p.Parse(text)
	if err != nil || v.Len() != elements+1 || reserved < 12*(len(p.nodes)-2*smallIndex) {
		t.Fatalf("%d bytes for %d nodes, error %v", reserved, len(p.nodes), err)
	}
	if !p.scan(text, MaxDepth) {
		t.Error("the second document of that size needs the decoder")
	}
	refusing := Parser{Reserve: func(int) error { return sqlstate.New(sqlstate.OutOfMemory, "no memory") }}
	if _, err := refusing.Parse(text); sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
		t.Errorf("error %v", err)
	}
}
