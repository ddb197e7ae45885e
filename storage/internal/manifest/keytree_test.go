package manifest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/storage/internal/segment"
)

// TestKeyTreeFindsOverlaps compares the tree with a list while segments come
// and go, and sees that older trees stay as they were.
func TestKeyTreeFindsOverlaps(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 1))
	key := func() []byte { return []byte(fmt.Sprintf("%03d", rng.IntN(300))) }
	var list []*Entry
	var tree *KeyTree
	type version struct {
		tree *KeyTree
		list []*Entry
	}
	var versions []version
	for first := range uint64(2000) {
		if len(list) > 0 && rng.IntN(3) == 0 {
			i := rng.IntN(len(list))
			tree = tree.Remove(list[i])
			list = slices.Delete(slices.Clone(list), i, i+1)
		} else {
			lo, hi := key(), key()
			if string(lo) > string(hi) || rng.IntN(2) == 0 {
				hi = lo
			}
			s := &Entry{FirstRow: first, Meta: &segment.Meta{Rows: 1, Key: &segment.KeyMeta{Min: lo, Max: hi}}}
			tree = tree.Add(s)
			list = append(slices.Clone(list), s)
		}
		if first%100 == 0 {
			versions = append(versions, version{tree, list})
		}
	}
	for _, v := range append(versions, version{tree, list}) {
		for range 50 {
			lo, hi := key(), key()
			if string(lo) > string(hi) {
				hi = lo
			}
			var want, got []uint64
			for _, s := range v.list {
				if string(s.Meta.Key.Min) <= string(hi) && string(s.Meta.Key.Max) >= string(lo) {
					want = append(want, s.FirstRow)
				}
			}
			v.tree.Overlapping(lo, hi, func(first uint64) bool {
				got = append(got, first)
				return true
			})
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Fatalf("from %s to %s: %v, want %v", lo, hi, got, want)
			}
		}
	}
}

func TestKeyTreePassesTheLatestFirst(t *testing.T) {
	var tree *KeyTree
	for first := range uint64(200) {
		tree = tree.Add(&Entry{FirstRow: first, Meta: &segment.Meta{Rows: 1, Key: &segment.KeyMeta{Min: []byte("k"), Max: []byte("k")}}})
	}
	visited := 0
	tree.Overlapping([]byte("k"), []byte("k"), func(first uint64) bool {
		visited++
		if first != 199 {
			t.Errorf("row %d came first", first)
		}
		return false
	})
	if visited != 1 {
		t.Errorf("visited %d", visited)
	}
}
