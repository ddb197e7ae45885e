package storage

import (
	"errors"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
)

// AppliedIndexes returns the applied index of every tablet that has one, without opening the tablets. Those whose
// index is damaged, or that MarkLost has marked, are listed as unreadable.
func (s *Store) AppliedIndexes() (applied map[catalog.TabletID]uint64, unreadable []catalog.TabletID, err error) {
	if s.db.Closed() {
		return nil, nil, kv.ErrClosed
	}
	applied = map[catalog.TabletID]uint64{}
	txn := s.db.Badger().NewTransaction(false)
	defer txn.Discard()
	err = s.db.EachSpace(txn, kv.TabletSpace, func(sp *kv.Space) {
		if !noteApplied(txn, sp, applied) {
			unreadable = append(unreadable, catalog.TabletID(sp.ID()))
		}
	})
	return applied, unreadable, disk.WrapError(err, "listing the tablets in %s", s.opts.Dir)
}

// noteApplied adds a tablet's applied index to a map, if it has one. It returns false if the index is unreadable.
func noteApplied(txn *badger.Txn, sp *kv.Space, applied map[catalog.TabletID]uint64) bool {
	err := kv.Read(txn, sp.Key([]byte{keyApplied}), func(value []byte) error {
		c, _, err := decodeCounters(value)
		if err == nil {
			applied[catalog.TabletID(sp.ID())] = c.applied
		}
		return err
	})
	return err == nil || errors.Is(err, badger.ErrKeyNotFound)
}
