package storage

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/storage/internal/vectortest"
)

// A write may be resent through a worker of release 0.6, and a tablet takes each part from the first sending that brings
// it. Both releases must therefore encode the same rows to the same bytes. The digests are those of that release.
func TestFormat6HasTheBytesOfItsRelease(t *testing.T) {
	t.Parallel()
	const rows = 20_000
	for spread, want := range map[int]string{
		1:       "cfdb2568b43789e7",
		9:       "c81d209e1c6b59ae",
		3000:    "5629d1dab2ba4d94",
		1 << 30: "eb9bc6d626b86b92",
	} {
		rng := rand.New(rand.NewPCG(uint64(spread), 1))
		types := []arrow.DataType{catalog.BigInt}
		batch := vectortest.BatchOf(vectortest.Ints(vectortest.Sequence(0, rows)...))
		add := func(dt arrow.DataType, v *columnar.Vector) {
			types, batch.Cols = append(types, dt), append(batch.Cols, v)
		}
		for i, dt := range vectortest.EveryType() {
			add(dt, vectortest.Random(t, rng, dt, rows, spread, (i+spread)%2*40))
		}
		add(catalog.JSONB, vectortest.RandomDocuments(t, rng, rows, false))
		for _, form := range []string{"%024x", "https://shop.example/items/%d?from=the+list+of+recent+orders&page=1"} {
			for _, run := range []int{1, 5} {
				texts := &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}}
				for row := range rows {
					texts.Data = fmt.Appendf(texts.Data, form, row/run*spread)
					texts.Offsets = append(texts.Offsets, int32(len(texts.Data)))
				}
				add(catalog.Text, texts)
			}
		}
		version := compat.Cluster{Active: int(compat.BlockedSegments)}
		segment, err := EncodeSegmentIn(version, vectortest.TableOf([]int{0}, types...), []*columnar.Batch{batch}, func() {})
		if err != nil {
			t.Fatal(err)
		}
		digest := sha256.New()
		for _, part := range segment.Parts() {
			digest.Write(part)
		}
		if got := fmt.Sprintf("%x", digest.Sum(nil)[:8]); got != want {
			t.Errorf("values of spread %d have the digest %s, want %s", spread, got, want)
		}
	}
}
