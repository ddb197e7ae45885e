package storage

import (
	"fmt"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/chunks"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// readItems returns the segments of an offered claim, without timestamps. It verifies all that is stored locally of them.
func (t *Tablet) readItems(txn *badger.Txn, sp *kv.Space, c *claim) ([]*manifest.Entry, error) {
	read := func(key []byte, use func([]byte) error) error { return kv.Read(txn, key, use) }
	r := chunks.NewReader(verifyingStore{chunkStore{t.store}}, t.Table(), sp, 0, read)
	var layout []byte
	var err error
	for part := 0; part < int(c.parts[0]) && err == nil; part++ {
		err = r.Value(chunks.PartKey(c.firstItem, part), func(value []byte) error {
			layout = append(layout, value...)
			return nil
		})
	}
	var entries []*manifest.Entry
	if err == nil {
		entries, err = manifest.DecodeLayout(layout)
	}
	if err != nil {
		return nil, r.Failed(c.firstItem, "the layout of a span", err)
	}
	for _, s := range entries {
		err := r.Value(chunks.PartKey(s.ID, 0), func(part []byte) (err error) {
			s.Meta, err = segment.DecodeSummary(part)
			return err
		})
		if err == nil {
			err = c.checkItem(s, t)
		}
		if err != nil {
			return nil, r.Failed(s.ID, "metadata", err)
		}
		if err := t.verifySegment(txn, sp, s.ID, false); err != nil {
			return nil, err
		}
	}
	for _, run := range manifest.Runs(entries) {
		if err := t.verifyIDMap(read, sp, run); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// checkItem returns an error unless a segment is one of the claim's items, within its span and its object.
func (c *claim) checkItem(s *manifest.Entry, t *Tablet) error {
	item := s.ID - c.firstItem
	if item == 0 || item >= uint64(c.Items) || int(c.parts[item]) != s.Meta.Parts || s.Meta.Shared != nil {
		return fmt.Errorf("it is no item of claim %d", c.Number)
	}
	if isCold(s) && s.Meta.Cold.Object != c.object() {
		return fmt.Errorf("it names object %s, not that of claim %d", s.Meta.Cold.Object.Name, c.Number)
	}
	if err := s.Meta.CheckTable(t.Table()); err != nil {
		return err
	}
	return s.Validate(c.First, c.End)
}

// loadItems is readItems for a view that stays pinned. It reports damage.
func (t *Tablet) loadItems(v *view, c *claim) (entries []*manifest.Entry, err error) {
	err = t.store.db.Badger().View(func(txn *badger.Txn) error {
		entries, err = t.readItems(txn, v.space, c)
		return err
	})
	t.reportDamage(err)
	return entries, err
}
