package manifest

import (
	"math/rand/v2"
	"testing"

	"skein/storage/internal/idlist"
	"skein/storage/internal/segment"
)

func TestPlacesWithoutAMapAndWithANewOne(t *testing.T) {
	for name, key := range sortKeys {
		t.Run(name, func(t *testing.T) {
			r, rng := newTestRun(t, key, 100_000, 20_000, 3), rand.New(rand.NewPCG(1, 1))
			r.thin(rng)
			r.members, r.idMap = WithoutMap(r.members), nil
			r.checkPlaces(rng, 3)
			r.restart()
			r.checkPlaces(rng, 3)

			members, parts, err := WithNewMap(r, r.members)
			r.must(err)
			r.members = members
			for _, part := range parts {
				r.idMap = append(r.idMap, r.list(part))
			}
			r.restart()
			r.checkPlaces(rng, 3)
		})
	}
}

// countingReader counts the members whose ids are read.
type countingReader struct {
	IDReader
	reads int
}

func (r *countingReader) WithRowIDs(id uint64, meta *segment.Meta, use func(idlist.List) error) error {
	r.reads++
	return r.IDReader.WithRowIDs(id, meta, use)
}

func TestSearchWithoutAMapBeginsWhereAScanHasRead(t *testing.T) {
	r := newTestRun(t, sortKeys["random"], 100_000, 10_000, 1)
	r.members = WithoutMap(r.members)
	id, err := r.members[7].ReadID(r, 5000)
	r.must(err)
	counted := &countingReader{IDReader: r}
	places, err := Places(counted, r.members, []uint64{id})
	r.must(err)
	if places[0] != (Place{7, 5000}) || counted.reads != 1 {
		t.Errorf("found %v by %d reads", places[0], counted.reads)
	}
}
