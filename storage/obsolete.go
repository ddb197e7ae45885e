package storage

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"skein/storage/internal/cache"
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/patch"
	"skein/storage/internal/segment"
)

// obsoleteData is stored data that no view numbered seq or later references.
type obsoleteData struct {
	seq      uint64
	space    *kv.Space
	instance uint64
	holders  *patch.Holders
	segments []obsoleteSegment
	whole    bool     // the entire key space is obsolete
	objects  []string // of that key space
}

func (ls *localState) obsoleteData(segments []obsoleteSegment) obsoleteData {
	return obsoleteData{space: ls.space, instance: ls.instance, holders: ls.holders, segments: segments}
}

// bytes returns the size of the segments whose metadata is known.
func (d obsoleteData) bytes() (n int64) {
	for _, s := range d.segments {
		if s.meta != nil {
			n += int64(s.meta.LocalBytes())
		}
	}
	return n
}

// objectNames lists the objects that the data has read. A name may repeat.
func (d obsoleteData) objectNames() []string {
	names := slices.Clone(d.objects)
	for _, s := range d.segments {
		if s.meta != nil && s.meta.Cold != nil {
			names = append(names, s.meta.Cold.Object.Name)
		}
	}
	return names
}

type obsoleteSegment struct {
	id      uint64
	parts   int
	meta    *segment.Meta          // nil if the metadata was never decoded
	deletes *manifest.DeleteBitmap // its records are deleted with the segment
	history bool                   // it is a history segment
}

func obsoleteSegmentOf(id uint64, meta *segment.Meta) obsoleteSegment {
	return obsoleteSegment{id: id, parts: meta.Parts, meta: meta}
}

// collect deletes the obsolete data that no pinned view references. The caller holds c.mu.
func (c *compactor) collect() error {
	t := c.tablet
	for _, d := range t.views.takeUnneeded() {
		t.store.opts.fault(kv.FaultCollect)
		if err := c.deleteObsolete(d); err != nil {
			return fmt.Errorf("deleting dead data of tablet %d: %w", t.id, err)
		}
		t.store.opts.fault(kv.FaultCollected)
	}
	return nil
}

func (c *compactor) deleteObsolete(d obsoleteData) error {
	c.evictObjects(d)
	if d.whole {
		c.tablet.store.cache.DropInstance(d.instance)
		return d.space.Clear()
	}
	batch := c.tablet.store.db.NewBulkBatch()
	defer batch.Discard()
	for _, s := range d.segments {
		c.tablet.store.resident.Release(s.meta)
		for p := range s.parts {
			part := segment.PartID{Segment: s.id, Part: p}
			if s.meta != nil {
				part.Segment, part.Part = s.meta.Locate(s.id, p)
			}
			if !d.holders.Release(part) {
				continue
			}
			if err := batch.Delete(d.space.Key(chunks.PartKey(part.Segment, part.Part))); err != nil {
				return disk.WrapError(err, "deleting segment %d", s.id)
			}
		}
		if err := deleteTombstoneRecords(batch, d.space, s.id, s.deletes); err != nil {
			return err
		}
		if s.meta != nil && s.meta.Saved {
			if err := batch.Delete(d.space.Key(summaryKey(s.id))); err != nil {
				return disk.WrapError(err, "deleting segment %d", s.id)
			}
		}
		if s.history {
			if err := batch.Delete(d.space.Key(historyRowsKey(s.id))); err != nil {
				return disk.WrapError(err, "deleting segment %d", s.id)
			}
		}
	}
	c.uncache(d)
	return disk.WrapError(batch.Commit(), "deleting segments")
}

// evictObjects removes the objects of obsolete data from the disk cache, unless a segment in the manifest still reads them.
func (c *compactor) evictObjects(d obsoleteData) {
	names := d.objectNames()
	if len(names) == 0 {
		return
	}
	live := appendObjectNames(nil, c.tablet.views.current().manifest)
	c.tablet.store.bucket.Evict(slices.DeleteFunc(names, func(name string) bool { return slices.Contains(live, name) }))
}

// uncache evicts obsolete segments from the cache, except for chunks that a segment in the manifest shares.
func (c *compactor) uncache(d obsoleteData) {
	t := c.tablet
	segments, shared := t.views.current().manifest, map[cache.Key]bool{}
	derived := slices.ContainsFunc(d.segments, func(s obsoleteSegment) bool { return s.meta != nil && s.meta.Shared != nil })
	for _, s := range segments {
		for at := 0; (derived || s.Meta.Shared != nil) && at < len(s.Meta.Columns); at++ {
			shared[chunks.ColumnKey(d.instance, s.ID, s.Meta, at)] = true
		}
	}
	for _, s := range d.segments {
		t.store.cache.DropSegment(d.instance, s.id)
		for at := 0; s.meta != nil && at < len(s.meta.Columns); at++ {
			if key := chunks.ColumnKey(d.instance, s.id, s.meta, at); !shared[key] {
				t.store.cache.DropColumn(key)
			}
		}
	}
}

func deleteTombstoneRecords(batch *kv.Batch, sp *kv.Space, id uint64, deletes *manifest.DeleteBitmap) error {
	if deletes == nil {
		return nil
	}
	if err := batch.Delete(sp.Key(deletesKey(id))); err != nil {
		return disk.WrapError(err, "deleting the marks of segment %d", id)
	}
	for _, k := range deletes.PageNumbers() {
		if err := batch.Delete(sp.Key(deletePageKey(id, k))); err != nil {
			return disk.WrapError(err, "deleting the marks of segment %d", id)
		}
	}
	return nil
}

// deleteOrphans deletes unreferenced segment data. The list of obsolete data is only in memory, so a restart would
// otherwise leak that space. It must run before the tablet has readers.
func (st *tabletState) deleteOrphans(db *kv.DB) error {
	live := st.liveKeys()
	for _, kind := range segmentKeys {
		prefix := st.local.space.Key([]byte{kind})
		err := db.DeleteKeys(context.Background(), prefix, func(key []byte) bool {
			key = key[len(prefix)-1:]
			return !live(key) && !st.local.holdsRun(key)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// liveKeys returns a predicate that reports whether a key is still referenced. The key must begin with its kind and a
// segment id. The segments' metadata must be loaded.
func (st *tabletState) liveKeys() func(key []byte) bool {
	segments, parts := map[uint64]bool{}, map[segment.PartID]bool{}
	st.eachLivePart(func(holder uint64, p segment.PartID, _ bool) { segments[holder], parts[p] = true, true })
	return func(key []byte) bool {
		if key[0] == keyPart {
			return len(key) == 11 && parts[partOfKey(key)]
		}
		return len(key) >= 9 && segments[binary.BigEndian.Uint64(key[1:])]
	}
}
