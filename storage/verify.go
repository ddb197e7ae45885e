package storage

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Verify reads the tablet's records, metadata, columns, indexes and sketches from disk, bypassing the cache, and
// verifies their checksums. Reads and writes continue meanwhile. pace receives the bytes read since its last call. It
// may block, and its error ends the verification. Corruption is error XX001, which names the tablet, segment and
// column.
func (t *Tablet) Verify(ctx context.Context, pace func(ctx context.Context, bytes int) error) error {
	return VerifyFrom(ctx, t, new(VerifyPosition), pace)
}

// VerifyPosition is how far a verification has come. It stays valid through compactions and restarts. The zero value is the
// start.
type VerifyPosition struct {
	Row     uint64 // the segments of the manifest are verified below this row id, or this key of a sorted run's member
	History uint64 // the history segments are verified below this segment id
}

// VerifyFrom is Tablet.Verify from a position on. It advances the position before each call of pace.
func VerifyFrom(ctx context.Context, t *Tablet, at *VerifyPosition, pace Pace) error {
	if err := t.Err(); err != nil {
		return err
	}
	v := t.views.pin()
	pin := &Snapshot{tablet: t, view: v}
	defer pin.Release()
	// One transaction per segment: a long one would keep old values alive.
	err := t.store.db.Badger().View(func(txn *badger.Txn) error {
		if _, err := readState(txn, v.space); err != nil {
			return err
		}
		err := v.space.Scan(txn, []byte{keyDeletes}, func(_, value []byte) error {
			return manifest.ReadDeletePages(value, manifest.DeletePages{})
		})
		if err != nil {
			return damagedRecords(v.space, "the delete marks", err)
		}
		return nil
	})
	if err != nil {
		return t.verifyFailed(err)
	}
	verify := func(id uint64, meta *segment.Meta, history bool, next VerifyPosition) error {
		err := t.store.db.Badger().View(func(txn *badger.Txn) error { return t.verifySegment(txn, v.space, id, history) })
		if err != nil {
			return t.verifyFailed(err)
		}
		*at = next
		return pace(ctx, meta.LocalBytes())
	}
	for i, seg := range v.manifest {
		_, end := manifest.Group(v.manifest, i)
		passedInRun := seg.Key() < at.Row && at.Row <= v.manifest[end-1].Key()
		if seg.LastRow() < at.Row || passedInRun {
			continue
		}
		next := seg.Key() + 1
		if i+1 == end {
			next = seg.LastRow() + 1
			if err := t.verifyIDMap(t.store.db.Read, v.space, seg.Run()); err != nil {
				return t.verifyFailed(err)
			}
		}
		if err := verify(seg.ID, seg.Meta, false, VerifyPosition{next, at.History}); err != nil {
			return err
		}
	}
	byID := func(a, b *manifest.HistorySegment) int { return cmp.Compare(a.ID, b.ID) }
	for _, h := range slices.SortedFunc(slices.Values(v.history.segments), byID) {
		if h.ID < at.History {
			continue
		}
		if err := verify(h.ID, h.Meta, true, VerifyPosition{at.Row, h.ID + 1}); err != nil {
			return err
		}
	}
	return nil
}

// verifyFailed returns the tablet's own error instead of err if the tablet was closed meanwhile.
func (t *Tablet) verifyFailed(err error) error {
	if stopped := t.Err(); stopped != nil {
		return stopped
	}
	return fmt.Errorf("verifying: %w", err)
}

// verify compares all committed segments of a pinned state with their checksums.
func (s *TabletSnapshot) verify(st *tabletState) error {
	for _, seg := range st.local.manifest {
		if err := s.tablet.verifySegment(s.txn, s.space, seg.ID, false); err != nil {
			return err
		}
	}
	read := func(key []byte, use func([]byte) error) error { return kv.Read(s.txn, key, use) }
	for _, run := range manifest.Runs(st.local.manifest) {
		if err := s.tablet.verifyIDMap(read, s.space, run); err != nil {
			return err
		}
	}
	for _, c := range st.claimsWithItems() {
		if c.offer == nil { // Its items are verified once they are complete.
			continue
		}
		if _, err := s.tablet.readItems(s.txn, s.space, c); err != nil {
			return err
		}
	}
	for _, h := range st.local.history.segments {
		if err := s.tablet.verifySegment(s.txn, s.space, h.ID, true); err != nil {
			return err
		}
	}
	return nil
}

// verifyIDMap checks the sums of the id map of a sorted run, which may be nil.
func (t *Tablet) verifyIDMap(read kv.ReadFunc, sp *kv.Space, run *manifest.Run) error {
	if run == nil {
		return nil
	}
	return chunks.NewReader(verifyingStore{chunkStore{t.store}}, t.Table(), sp, 0, read).VerifyIDMap(run.ID, run.MapParts())
}

// verifySegment reads a segment's metadata, chunks and index pages, and checks their sums.
func (t *Tablet) verifySegment(txn *badger.Txn, sp *kv.Space, id uint64, history bool) error {
	table := t.Table()
	read := func(key []byte, read func([]byte) error) error { return kv.Read(txn, key, read) }
	r := chunks.NewReader(verifyingStore{chunkStore{t.store}}, table, sp, 0, read)
	var meta *segment.Meta
	err := read(sp.Key(chunks.PartKey(id, 0)), func(part []byte) (err error) {
		meta, err = segment.DecodeMeta(part)
		return err
	})
	if err != nil {
		return r.Failed(id, "metadata", err)
	}
	if history {
		if _, err := readEntry(r, &manifest.HistorySegment{ID: id, Meta: meta}); err != nil {
			return err
		}
	}
	nothing := func([]byte) error { return nil }
	for i := range meta.Columns {
		if meta.Columns[i].Chunk.IsCold() { // See Store.VerifyObject.
			continue
		}
		if err := r.WithChunk(id, meta, meta.Columns[i].Chunk, nothing); err != nil {
			return r.Failed(id, columnName(table, meta.Columns[i].ID), err)
		}
	}
	if meta.Key != nil {
		if err := r.WithChunk(id, meta, meta.Key.Chunk, nothing); err != nil {
			return r.Failed(id, "the key index", err)
		}
	}
	if meta.Sketches.Size > 0 {
		if err := r.WithChunk(id, meta, meta.Sketches, nothing); err != nil {
			return r.Failed(id, "the set of sketches", err)
		}
	}
	for kind, ref := range meta.SectionChunks {
		if err := r.WithChunk(id, meta, ref, nothing); err != nil {
			return r.Failed(id, fmt.Sprintf("a section of kind %d", kind), err)
		}
	}
	pages := append([]byte{keyIndexPage}, wire.BigEndian64(id)...)
	if err := sp.Scan(txn, pages, func(_, page []byte) error { return hashindex.VerifyPage(page) }); err != nil {
		return r.Failed(id, "a hash index", err)
	}
	return nil
}

func columnName(table *catalog.Table, id int) string {
	if at := table.ColumnByID(id); at >= 0 {
		return fmt.Sprintf("column %q", table.Columns[at].Name)
	}
	return fmt.Sprintf("column with id %d", id)
}
