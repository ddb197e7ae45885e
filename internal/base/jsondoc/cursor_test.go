package jsondoc

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// randomText returns a document whose strings consist of the given pieces.
func randomText(r *rand.Rand, pieces []string, depth int) string {
	text := func(most int) (s string) {
		for range r.IntN(most) {
			s += pieces[r.IntN(len(pieces))]
		}
		return `"` + s + `"`
	}
	if depth == 0 || r.IntN(5) == 0 {
		return []string{text(4), text(30), "null", "true", "false", "-0", "1.50", "12E3", "-9876543.21e-2"}[r.IntN(9)]
	}
	object, parts := r.IntN(2) == 0, make([]string, r.IntN(6))
	if depth == 1 && r.IntN(50) == 0 {
		parts = make([]string, maxPlainKeys+r.IntN(2))
	}
	for i := range parts {
		if parts[i] = randomText(r, pieces, depth-1); object && len(parts) < maxPlainKeys {
			parts[i] = text(3) + ":" + parts[i]
		} else if object {
			parts[i] = strconv.Quote(strconv.Itoa(i*37%101)) + " :" + parts[i]
		}
	}
	if object {
		return "{" + strings.Join(parts, ",") + "}"
	}
	return "[ " + strings.Join(parts, " , ") + "]"
}

var plainPieces = []string{"a", "x", "é", "[", "]", "{", "}", ", ", ": ", "<\u2028\x7f"}

func TestPlainDocumentsNormalizeLikeOthers(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	var p Parser
	for range 3000 {
		text := []byte(randomText(r, plainPieces, 3))
		got, err := p.Normalize(make([]byte, 0, r.IntN(99)), text)
		if err != nil {
			t.Fatal(err)
		}
		if want, _ := p.normalize(nil, Value{p: &p, end: 1}); !bytes.Equal(got, want) {
			t.Fatalf("%s becomes %s, want %s", text, got, want)
		}
	}
}

func TestCursorFindsWhatTheIndexHas(t *testing.T) {
	var check func(c Cursor, v Value)
	check = func(c Cursor, v Value) {
		if got, _ := c.Cut(); !bytes.Equal(got, v.Raw()) || c.Member([]byte(`"absent"`)) != nil || c.Element(v.Len()) != nil {
			t.Fatalf("%s begins with %s, want %s without further children", c, got, v.Raw())
		}
		for i, e := 0, v.First(); e.Exists(); i, e = i+1, e.Next() {
			if v.Kind() == Array {
				check(c.Element(i), e)
			} else if i%2 == 0 {
				check(c.Member(e.Raw()), e.Next())
			}
		}
	}
	r := rand.New(rand.NewPCG(7, 8))
	var p Parser
	for i := range 3000 {
		text, _ := p.Normalize(nil, []byte(randomText(r, slices.Concat(plainPieces, []string{`\"`, `\\`, `\n`}[:i%4]), 3)))
		root, err := p.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		check(slices.Clip(text), root)
	}
}
