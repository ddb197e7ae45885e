package kernel

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func plainTexts(texts ...string) *columnar.Vector {
	v := &columnar.Vector{Type: catalog.Text, Len: len(texts), Offsets: []int32{0}}
	for _, text := range texts {
		v.Data = append(v.Data, text...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	return v
}

func listOfTexts(texts []string) (list []*columnar.Vector) {
	for _, text := range texts {
		list = append(list, plainTexts(text))
	}
	return list
}

// The strings differ in at most two bytes, so that many share their length and their ends.
func TestTextMemberEqualsSearch(t *testing.T) {
	r, hits := rand.New(rand.NewPCG(1, 2)), 0
	draw := func(n int) (texts []string) {
		for range n {
			text := make([]byte, []int{0, 1, 2, 3, 4, 7, 8, 9, 16, 17, 18, 24, 64, 65, 81}[r.IntN(15)])
			for range min(r.IntN(3), len(text)) {
				text[r.IntN(len(text))] = 'a'
			}
			texts = append(texts, string(text))
		}
		return texts
	}
	for _, members := range []int{0, 1, 2, 5, 31, 32, 100, 3000} {
		list, texts := draw(members), draw(2000)
		member, plain := textMember(listOfTexts(list)), plainTexts(texts...)
		coded := &columnar.Vector{Type: catalog.Text, Len: len(texts), Dict: plain}
		var some []int32
		for row := range int32(len(texts)) {
			coded.Codes = append(coded.Codes, r.Int32N(int32(len(texts))))
			if r.IntN(3) == 0 {
				some = append(some, row)
			}
		}
		for _, v := range []*columnar.Vector{plain, coded} {
			for _, sel := range [][]int32{nil, some} {
				f := &Frame{Args: []*columnar.Vector{v}, N: v.Len, Sel: sel, Out: &columnar.Vector{Type: catalog.Boolean}, Scratch: &Scratch{}}
				if err := member(f); err != nil {
					t.Fatal(err)
				}
				for _, row := range f.Rows() {
					text := string(v.BytesAt(int(row)))
					if got := f.Out.Data[row]; got != BoolToByte(slices.Contains(list, text)) {
						t.Fatalf("%q among %d members: %d", text, members, got)
					}
					hits += int(f.Out.Data[row])
				}
			}
		}
	}
	if hits < 5000 {
		t.Errorf("only %d rows were members", hits)
	}
}

func BenchmarkTextMember(b *testing.B) {
	texts := make([]string, 4096)
	for i := range texts {
		texts[i] = fmt.Sprint("a note with number ", i*7919%900001)
	}
	for name, list := range map[string][]string{"other lengths": {"lead", "extra"}, "few": texts[100:103], "many": texts[:1000], "long": {strings.Repeat("a", 25)}} {
		b.Run(name, func(b *testing.B) {
			member := textMember(listOfTexts(list))
			f := &Frame{Args: []*columnar.Vector{plainTexts(texts...)}, N: len(texts), Out: &columnar.Vector{Type: catalog.Boolean}, Scratch: &Scratch{}}
			for b.Loop() {
				if err := member(f); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(texts)), "ns/row")
		})
	}
}
