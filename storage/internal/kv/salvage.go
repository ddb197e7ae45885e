package kv

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/disk"
	"skein/storage/internal/valuelog"
)

// Gaps are the ranges in which a damaged database may lack keys, or have outdated ones.
type Gaps []disk.KeyRange

func (g Gaps) touch(prefix []byte) bool {
	return slices.ContainsFunc(g, func(r disk.KeyRange) bool { return r.Touches(prefix) })
}

// TouchBelow reports whether any space of a kind may lack keys, of those with a lower id than limit.
func (g Gaps) TouchBelow(kind SpaceKind, limit uint64) bool {
	return slices.ContainsFunc(g, func(r disk.KeyRange) bool {
		return r.Touches([]byte{'d', byte(kind)}) && bytes.Compare(r.First, spacePrefix(kind, limit)) < 0
	})
}

// Touch reports whether a space may lack keys.
func (g Gaps) Touch(kind SpaceKind, id uint64) bool { return g.touch(spacePrefix(kind, id)) }

// Spare reports whether a space has all its keys, and is certainly the current epoch.
func (g Gaps) Spare(txn *badger.Txn, sp *Space) bool {
	if g.Touch(sp.kind, sp.id) {
		return false
	}
	if !g.touch(headKey(sp.kind, sp.id)) {
		return true
	}
	// A lost header can only have named another epoch that has keys.
	it := txn.NewIterator(badger.IteratorOptions{Prefix: spacePrefix(sp.kind, sp.id)})
	defer it.Close()
	for it.Rewind(); it.Valid(); it.Next() {
		if !bytes.HasPrefix(it.Item().Key(), sp.prefix) {
			return false
		}
	}
	return true
}

// Consistent returns the last version of a salvaged view that holds no part of an unfinished atomic batch. If the view
// does not reach back that far, the batch's space becomes another gap.
func (db *DB) Consistent(ctx context.Context, view *disk.Remains) (version uint64, gaps Gaps, err error) {
	version, gaps = view.Version, view.Gaps
	if view.AtCheckpoint {
		return version, gaps, nil
	}
	if view.Unsynced {
		if version, err = db.lastReadable(ctx, view.Floor, version); err != nil {
			return 0, nil, err
		}
	}
	txn := db.badger.NewTransactionAt(version, false)
	defer txn.Discard()
	item, err := txn.Get(unfinishedKey)
	switch {
	case errors.Is(err, badger.ErrKeyNotFound):
		return version, gaps, nil
	case err != nil:
		return 0, nil, err
	case item.Version() >= view.Floor:
		return item.Version(), gaps, nil
	}
	key, err := item.ValueCopy(nil)
	return version, append(gaps, disk.KeyRange{First: key, Last: key}), err
}

// lastReadable returns the greatest version from floor to last up to which all values after floor are intact.
func (db *DB) lastReadable(ctx context.Context, floor, last uint64) (uint64, error) {
	txn := db.badger.NewTransactionAt(last, false)
	defer txn.Discard()
	it := txn.NewIterator(badger.IteratorOptions{AllVersions: true, SinceTs: floor})
	defer it.Close()
	for it.Rewind(); it.Valid() && ctx.Err() == nil; it.Next() {
		item := it.Item()
		if _, _, large := valuelog.Locate(item); large && itemValue(item, true, func([]byte) error { return nil }) != nil {
			last = min(last, item.Version()-1)
		}
	}
	return last, ctx.Err()
}

// CopySpace fills an empty space with the wanted keys of another database's.
func (db *DB) CopySpace(ctx context.Context, txn *badger.Txn, from *Space, wanted func(key []byte) bool) error {
	to := db.space(from.kind, from.id, firstEpoch)
	batch := db.NewBulkBatch()
	defer batch.Discard()
	err := from.ScanWhere(txn, wanted, func(key, value []byte) error {
		if err := errors.Join(ctx.Err(), db.CheckSpace(int64(len(value)))); err != nil {
			return err
		}
		return batch.Set(to.Key(key), bytes.Clone(value))
	})
	if err != nil {
		return err
	}
	return batch.Commit()
}
