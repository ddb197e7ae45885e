package rowstore

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// eightTexts returns eight strings in a random encoding. A few vectors have one that is too long to inline.
func eightTexts(random *rand.Rand) *columnar.Vector {
	v := &columnar.Vector{Type: catalog.Text, Len: 8, Offsets: []int32{0}}
	for range v.Len {
		v.Data = append(v.Data, strings.Repeat("ab"[random.IntN(2):][:1], random.IntN(16+random.IntN(5)/4))...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	if random.IntN(5) == 0 {
		v = &columnar.Vector{Type: v.Type, Len: 8, Dict: v, Codes: []int32{7, 0, 3, 3, 1, 2, 5, 0}}
	}
	if v.Const = random.IntN(8) == 0; random.IntN(3) == 0 {
		v.Valid = []byte{byte(random.Uint32())}
	}
	return v
}

func shown(v *columnar.Vector, row int) string {
	if v.IsNull(row) {
		return "NULL"
	}
	return string(v.BytesAt(row))
}

// A store moves between inline strings, a dictionary and plain bytes, and must read the same in each.
func TestInlineStringsAgainstAList(t *testing.T) {
	random, inlineSteps := rand.New(rand.NewPCG(4, 4)), 0
	for range 400 {
		s, err := New(arrow.NewSchema([]arrow.Field{{Type: catalog.Text}}, nil), &mem.Account{})
		if err != nil {
			t.Fatal(err)
		}
		s.InlineStrings()
		c := s.Cols[0]
		var want []string
		for range 20 {
			switch random.IntN(12) {
			case 0:
				s.Reset()
				want = nil
			case 1:
				s.Free()
				want = nil
			case 2:
				want = want[:random.IntN(len(want)+1)]
				s.Truncate(len(want))
			case 3:
				err = s.EncodeDictionaries()
			default:
				v, sel := eightTexts(random), [][]int32{nil, {7, 0, 0, 4}}[random.IntN(2)]
				rows, reserves := vec.Rows(sel, 8), random.IntN(2) == 0
				if reserves && c.Reserve(v, sel, len(rows)) != nil {
					t.Fatal("no memory")
				}
				held := s.Held()
				if err = s.Append([]*columnar.Vector{v}, sel, 8); reserves && !c.HasDictionary() && s.Held() != held {
					t.Fatalf("Append grew from %d to %d bytes after Reserve", held, s.Held())
				}
				for _, row := range rows {
					want = append(want, shown(v, int(row)))
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			if checkTexts(t, c, want, eightTexts(random)); c.isInline() && len(want) > 0 {
				inlineSteps++
			}
		}
	}
	if inlineSteps < 1000 {
		t.Errorf("only %d steps had inline strings", inlineSteps)
	}
}

func checkTexts(t *testing.T, c *Column, want []string, other *columnar.Vector) {
	t.Helper()
	n := len(want)
	var view, gathered columnar.Vector
	backward, rows, differs := make([]int32, n), make([]int32, n), make([]bool, n)
	for i := range n {
		backward[i], rows[i] = int32(n-1-i), int32(i%other.Len)
	}
	c.View(0, n, &view)
	c.Gather(backward, &gathered)
	c.MarkDifferent(vec.Rows(nil, n), other, rows, differs)
	for i, value := range want {
		if a, b := shown(&view, i), shown(&gathered, n-1-i); a != value || b != value {
			t.Fatalf("row %d is %q in a view and %q gathered, want %q", i, a, b, value)
		}
		if with := shown(other, int(rows[i])); differs[i] != (with != value) {
			t.Fatalf("%q and %q differ: %t", value, with, differs[i])
		}
		if !c.IsNull(i) && (string(c.BytesAt(i)) != value || c.RangeBytes(i, i+1) < len(value)) {
			t.Fatalf("row %d is %q within %d bytes, want %q", i, c.BytesAt(i), c.RangeBytes(i, i+1), value)
		}
	}
}
