package storage

import (
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"math/bits"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/hll"
	"skein/internal/base/wire"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// sketchesRecord adds a view's segments to the union of the sketches, and encodes it. The caller keeps the view readable.
func (t *Tablet) sketchesRecord(v *view) []byte {
	(&Snapshot{tablet: t, ts: math.MaxUint64, view: v}).sketched()
	return t.sketches.encode()
}

func (k *sketches) encode() []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	b := binary.AppendUvarint([]byte{manifest.VersionSortedRuns}, k.rows)
	b = binary.AppendUvarint(b, uint64(len(k.seen)))
	for _, id := range slices.Sorted(maps.Keys(k.seen)) {
		b = binary.AppendUvarint(b, bits.RotateLeft64(id, 1)) // localSegment becomes the lowest bit
	}
	b = binary.AppendUvarint(b, uint64(len(k.columns)))
	for _, id := range slices.Sorted(maps.Keys(k.columns)) {
		c := k.columns[id]
		b = c.sketch.Sketch().Append(binary.AppendUvarint(b, uint64(id)))
		b = binary.AppendUvarint(b, uint64(len(c.frequent)))
		for _, f := range c.frequent {
			b = wire.AppendBytes(binary.AppendUvarint(b, f.Rows), f.Key)
		}
	}
	return manifest.AppendChecksum(b)
}

// restoreSketches reads the saved union of a tablet that is not shared yet.
func (t *Tablet) restoreSketches() {
	st, k := t.state, &t.sketches
	switch err := t.store.db.Read(st.local.space.Key([]byte{keySketches}), k.decode); {
	case err == nil:
		k.instance = st.local.instance
		// Compaction will use these ids again.
		maps.DeleteFunc(k.seen, func(id uint64, _ bool) bool { return id > localSegment|st.local.lastSegment })
	case !errors.Is(err, badger.ErrKeyNotFound):
		k.outdated.Store(true)
		t.store.log.Warn("the saved sketches of a tablet are damaged, reading its segments instead", "tablet", uint64(t.id), "error", err)
	}
}

// decode reverses encode.
func (k *sketches) decode(record []byte) error {
	r, _, err := manifest.OpenRecord(record, "sketches")
	if err != nil {
		return err
	}
	k.rows, k.seen, k.columns = r.Uvarint(), map[uint64]bool{}, map[int]*columnSketch{}
	for range r.Count(uint64(r.Len())) {
		k.seen[bits.RotateLeft64(r.Uvarint(), -1)] = true
	}
	for range r.Count(uint64(r.Len())) {
		id := r.Count(math.MaxInt32)
		sketch, err := hll.Read(r)
		if err != nil {
			return err
		}
		frequent := make([]segment.FrequentValue, r.Count(rememberedFrequent))
		for i := range frequent {
			frequent[i] = segment.FrequentValue{Rows: r.Uvarint(), Key: r.Bytes()}
		}
		k.merge(id, sketch, frequent)
	}
	return r.Done()
}
