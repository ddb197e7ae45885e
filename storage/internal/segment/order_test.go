package segment

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/internal/testing/testtier"
	"skein/storage/internal/vectortest"
)

// storedMeta encodes one column, and decodes the metadata of its segment.
func storedMeta(t testing.TB, v *columnar.Vector, inSortKey bool) (*catalog.Table, *Meta) {
	table := &catalog.Table{Columns: []catalog.Column{{Name: "v", Type: catalog.PublicType(v.Type), Nullable: true}}}
	if inSortKey {
		table.SortKey = []catalog.SortColumn{{Column: table.ColumnID(0)}}
	}
	s, err := Encode(table, []*columnar.Batch{{Len: v.Len, Cols: []*columnar.Vector{v}}})
	if err != nil {
		t.Fatal(err)
	}
	meta, err := s.InMemory()
	if err != nil {
		t.Fatal(err)
	}
	return table, meta
}

// textPerBlock returns blocks that have one text each. All but the first share a prefix.
func textPerBlock(prefix string, blocks int) *columnar.Vector {
	v := &columnar.Vector{Type: catalog.Text, Len: blocks * BlockRows, Offsets: make([]int32, 1+BlockRows)}
	for row := BlockRows; row < v.Len; row++ {
		v.Data = fmt.Append(v.Data, prefix, row/BlockRows)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	return v
}

func TestNoRowSortsBeforeTheBestOfItsBlock(t *testing.T) {
	testtier.Sequential(t)
	t.Parallel()
	rng := rand.New(rand.NewPCG(8, 7))
	vectors := []*columnar.Vector{textPerBlock(strings.Repeat("\xff", 300), 3), textPerBlock(strings.Repeat("a\x00", 100), 3)}
	for _, dt := range vectortest.EveryType() {
		vectors = append(vectors, inOrder(t, vectortest.Random(t, rng, dt, 2*BlockRows+9, 50, 20)))
	}
	for _, v := range vectors {
		keys := catalog.EncodeKeys([]*columnar.Vector{v}, v.Len)
		for _, inSortKey := range []bool{false, true} {
			table, meta := storedMeta(t, v, inSortKey)
			for _, o := range []Order{{}, {Descending: true}, {NullsFirst: true}, {Descending: true, NullsFirst: true}} {
				var best []byte
				for row := range v.Len {
					if row%BlockRows == 0 {
						best = o.Later(o.Best(nil, table, meta, row/BlockRows), o.Best(nil, table, meta, AllBlocks))
					}
					if o.Compare(keys.Key(row), best) < 0 {
						t.Fatalf("%s, %+v, in the key %t: row %d is %x, which is before %x", v.Type, o, inSortKey, row, keys.Key(row), best)
					}
				}
			}
		}
	}
}

func TestKeyZonesTellLongTextsApart(t *testing.T) {
	for length, want := range map[int][]bool{200: {true, true, false, true}, keyZoneBytes: {true, false, false, false}} {
		prefix := strings.Repeat("p", length)
		v := textPerBlock(prefix, 4)
		table, meta := storedMeta(t, v, true)
		equal := Filter{op: OpEqual, keys: [][]byte{keyOf(v, 2*BlockRows)}}
		if skip, _ := PruneBlocks(table, meta, []Filter{equal}); !slices.Equal(skip, want) {
			t.Errorf("with a prefix of %d bytes, a filter skips the blocks %v, want %v", length, skip, want)
		}
		search := KeySearch{Keys: equal.keys}
		for block, skipped := range want {
			if search.MayFind(table, meta, block) == skipped {
				t.Errorf("with a prefix of %d bytes, a search and a filter differ in block %d", length, block)
			}
		}
	}
}

func FuzzKeyZones(f *testing.F) {
	_, meta := storedMeta(f, textPerBlock("prefix", 3), true)
	stored := &meta.Columns[0]
	f.Add(stored.appendKeyZones(nil))
	rewrite := func(src []byte) []byte {
		c := &ColumnMeta{Zone: stored.Zone, perBlock: newBlockStatistics(stored.blocks(), nil)}
		c.readKeyZones(wire.NewReader(src))
		return c.appendKeyZones(nil)
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		if once := rewrite(src); !bytes.Equal(rewrite(once), once) {
			t.Errorf("%x changes when it is read and written", once)
		}
	})
}
