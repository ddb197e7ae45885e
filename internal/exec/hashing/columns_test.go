package hashing

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
)

// Among 400,000 keys, about 18 pairs share a 32-bit tag.
func TestWideKeysWithEqualTagsStayApart(t *testing.T) {
	const keys = 400_000
	schema := arrow.NewSchema([]arrow.Field{{Type: catalog.Text}}, nil)
	g, err := NewGrouper(schema, []int{0}, mem.NewBudget("test", 0, nil).Account("test"))
	if err != nil {
		t.Fatal(err)
	}
	for lo := 0; lo < 2*keys; lo += 4000 {
		v := &columnar.Vector{Type: catalog.Text, Len: 4000, Offsets: []int32{0}}
		for i := range v.Len {
			v.Data = strconv.AppendInt(v.Data, int64((lo+i)%keys), 10)
			v.Offsets = append(v.Offsets, int32(len(v.Data)))
		}
		b := &columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len}
		found := slices.Clone(g.Find(b))
		ids, err := g.Assign(b, func(int) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		for i, id := range ids {
			want := int32(-1)
			if lo >= keys {
				want = id
			}
			if stored := g.Keys().Cols[0].BytesAt(int(id)); !bytes.Equal(stored, v.BytesAt(i)) || found[i] != want {
				t.Fatalf("key %s has the group of %s, and was found as %d, want %d", v.BytesAt(i), stored, found[i], want)
			}
		}
	}
	if g.Len() != keys {
		t.Fatalf("%d groups, want %d", g.Len(), keys)
	}
}
