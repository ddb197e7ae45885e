package kv

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/disk"
)

// SpaceKind tells what a space holds. The database has one space per tablet or
// record group. A space keeps its keys under the prefix of its current epoch. A
// snapshot is written to the next epoch and replaces the live data with one small
// write.
//
//	'h' kind id         -> version, epoch; missing means epoch 1
//	'd' kind id epoch k -> value
type SpaceKind byte

const (
	// TabletSpace holds one tablet replica.
	TabletSpace SpaceKind = 't'
	// RecordSpace holds one record group.
	RecordSpace SpaceKind = 'r'

	firstEpoch  = 1
	headVersion = 1
)

// Space is an immutable handle on one epoch of a key space.
type Space struct {
	db     *DB
	kind   SpaceKind
	id     uint64
	epoch  uint64
	prefix []byte
}

func (db *DB) space(kind SpaceKind, id, epoch uint64) *Space {
	prefix := binary.BigEndian.AppendUint64(spacePrefix(kind, id), epoch)
	return &Space{db: db, kind: kind, id: id, epoch: epoch, prefix: prefix}
}

func spacePrefix(kind SpaceKind, id uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{'d', byte(kind)}, id)
}

func headKey(kind SpaceKind, id uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{'h', byte(kind)}, id)
}

// Kind returns what the space holds.
func (sp *Space) Kind() SpaceKind { return sp.kind }

// ID returns the id of the tablet or record group.
func (sp *Space) ID() uint64 { return sp.id }

// Key returns the database key for the concatenated parts.
func (sp *Space) Key(parts ...[]byte) []byte {
	n := len(sp.prefix)
	for _, p := range parts {
		n += len(p)
	}
	out := append(make([]byte, 0, n), sp.prefix...)
	for _, p := range parts {
		out = append(out, p...)
	}
	return out
}

// OpenSpace returns the current epoch of a space and deletes the others.
func (db *DB) OpenSpace(kind SpaceKind, id uint64) (*Space, error) {
	epoch, err := db.epoch(kind, id)
	if err != nil {
		return nil, err
	}
	sp := db.space(kind, id, epoch)
	if err := db.DeleteOtherEpochs(sp); err != nil {
		return nil, err
	}
	return sp, nil
}

// epoch is the number of a space's current epoch.
func (db *DB) epoch(kind SpaceKind, id uint64) (uint64, error) {
	return epochFrom(db.Get(headKey(kind, id)))
}

// epochFrom reads a space's header.
func epochFrom(head []byte, err error) (uint64, error) {
	switch {
	case errors.Is(err, badger.ErrKeyNotFound):
		return firstEpoch, nil
	case err != nil:
		return 0, err
	case len(head) != 9 || head[0] != headVersion:
		return 0, fmt.Errorf("space header of %d bytes, version unknown to this release", len(head))
	}
	return binary.BigEndian.Uint64(head[1:]), nil
}

// NextEpoch clears the following epoch and returns it. Earlier epochs stay, because
// readers may still use them.
func (sp *Space) NextEpoch() (*Space, error) {
	n := sp.db.space(sp.kind, sp.id, sp.epoch+1)
	if err := n.Clear(); err != nil {
		return nil, err
	}
	return n, nil
}

// Clear deletes all keys of the epoch.
func (sp *Space) Clear() error { return sp.db.DeleteKeys(context.Background(), sp.prefix, nil) }

// MakeCurrent syncs the epoch's data and then durably switches the space to it.
func (sp *Space) MakeCurrent() error {
	db := sp.db
	db.opts.fault(FaultInstallStaged)
	if err := db.sync(); err != nil {
		return disk.WrapError(err, "syncing a snapshot")
	}
	db.opts.fault(FaultInstallHead)
	head := binary.BigEndian.AppendUint64([]byte{headVersion}, sp.epoch)
	err := db.update(func(txn *badger.Txn) error { return txn.Set(headKey(sp.kind, sp.id), head) })
	if err == nil {
		err = db.sync()
	}
	return disk.WrapError(err, "switching to a snapshot")
}

// DeleteOtherEpochs deletes every epoch of a space except sp.
func (db *DB) DeleteOtherEpochs(sp *Space) error {
	all := spacePrefix(sp.kind, sp.id)
	return db.DeleteKeys(context.Background(), all, func(key []byte) bool { return !bytes.HasPrefix(key, sp.prefix) })
}

// DropSpace deletes all epochs of a space and its header.
func (db *DB) DropSpace(ctx context.Context, kind SpaceKind, id uint64) error {
	if err := db.DeleteKeys(ctx, spacePrefix(kind, id), nil); err != nil {
		return err
	}
	err := db.update(func(txn *badger.Txn) error { return txn.Delete(headKey(kind, id)) })
	return disk.WrapError(err, "dropping %c%d", kind, id)
}

// DeleteKeys deletes the keys with a prefix, or only those for which match returns true if it is not nil. The deletion
// is not atomic.
func (db *DB) DeleteKeys(ctx context.Context, prefix []byte, match func(key []byte) bool) error {
	txn := db.badger.NewTransaction(false)
	defer txn.Discard()
	opts := badger.DefaultIteratorOptions
	opts.PrefetchValues = false
	opts.Prefix = prefix
	it := txn.NewIterator(opts)
	defer it.Close()
	batch := db.NewBulkBatch()
	defer batch.Discard()
	for it.Rewind(); it.Valid(); it.Next() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if item := it.Item(); match == nil || match(item.Key()) {
			if err := batch.Delete(item.KeyCopy(nil)); err != nil {
				return disk.WrapError(err, "deleting data")
			}
		}
	}
	return disk.WrapError(batch.Commit(), "deleting data")
}

// Scan calls read for each key with the prefix, in order. Keys are relative to the
// space. The key and the value are valid only during the call.
func (sp *Space) Scan(txn *badger.Txn, prefix []byte, read func(key, value []byte) error) error {
	opts := badger.DefaultIteratorOptions
	opts.Prefix = sp.Key(prefix)
	opts.PrefetchValues = false // Badger prefetches in its own goroutines, where a panic on corrupt data cannot be recovered.
	it := txn.NewIterator(opts)
	defer it.Close()
	for it.Rewind(); it.Valid(); it.Next() {
		item := it.Item()
		err := itemValue(item, true, func(value []byte) error {
			return read(item.Key()[len(sp.prefix):], value)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// ScanWhere is Scan for the keys that pass a test. It does not read the other values.
func (sp *Space) ScanWhere(txn *badger.Txn, wanted func(key []byte) bool, read func(key, value []byte) error) error {
	it := txn.NewIterator(badger.IteratorOptions{Prefix: sp.prefix})
	defer it.Close()
	for it.Rewind(); it.Valid(); it.Next() {
		key := it.Item().Key()[len(sp.prefix):]
		if !wanted(key) {
			continue
		}
		if err := itemValue(it.Item(), true, func(value []byte) error { return read(key, value) }); err != nil {
			return err
		}
	}
	return nil
}

// ScanKeys is Scan without the values.
func (sp *Space) ScanKeys(txn *badger.Txn, prefix []byte, read func(key []byte) error) error {
	return sp.ScanSizes(txn, prefix, func(key []byte, _ int64) error { return read(key) })
}

// ScanSizes is ScanKeys with the size of each value.
func (sp *Space) ScanSizes(txn *badger.Txn, prefix []byte, read func(key []byte, bytes int64) error) error {
	opts := badger.DefaultIteratorOptions
	opts.Prefix = sp.Key(prefix)
	opts.PrefetchValues = false
	it := txn.NewIterator(opts)
	defer it.Close()
	for it.Rewind(); it.Valid(); it.Next() {
		if err := read(it.Item().Key()[len(sp.prefix):], it.Item().ValueSize()); err != nil {
			return err
		}
	}
	return nil
}

// ListSpaces returns the current epoch of each space that has keys. It counts all
// keys, and the orphans in other epochs. It reports malformed keys and headers to
// problem.
func (db *DB) ListSpaces(txn *badger.Txn, problem func(format string, args ...any)) (spaces []*Space, keys, orphans int) {
	opts := badger.DefaultIteratorOptions
	opts.PrefetchValues = false
	it := txn.NewIterator(opts)
	defer it.Close()
	current := make(map[string]*Space)
	var order []string
	for it.Rewind(); it.Valid(); it.Next() {
		key := it.Item().Key()
		switch {
		case len(key) == 10 && key[0] == 'h':
		case len(key) > 18 && key[0] == 'd' && (key[1] == byte(TabletSpace) || key[1] == byte(RecordSpace)):
			name := string(key[:10])
			if current[name] == nil {
				sp, err := db.current(txn, SpaceKind(key[1]), binary.BigEndian.Uint64(key[2:]))
				if err != nil {
					problem("%c%d: %v", key[1], binary.BigEndian.Uint64(key[2:]), err)
					continue
				}
				current[name] = sp
				order = append(order, name)
			}
			keys++
			if binary.BigEndian.Uint64(key[10:]) != current[name].epoch {
				orphans++
			}
		default:
			problem("key %x is of no known kind", key)
		}
	}
	slices.Sort(order)
	spaces = make([]*Space, len(order))
	for i, name := range order {
		spaces[i] = current[name]
	}
	return spaces, keys, orphans
}

// EachSpace visits the current epoch of each space of a kind, with one seek for each. It may visit dropped spaces too.
func (db *DB) EachSpace(txn *badger.Txn, kind SpaceKind, visit func(*Space)) error {
	// With AllVersions, a seek does not have to skip old versions.
	it := txn.NewIterator(badger.IteratorOptions{Prefix: []byte{'d', byte(kind)}, AllVersions: true})
	defer it.Close()
	for it.Rewind(); it.Valid(); {
		id := binary.BigEndian.Uint64(it.Item().Key()[2:])
		sp, err := db.current(txn, kind, id)
		if err != nil {
			return err
		}
		visit(sp)
		it.Seek(append(spacePrefix(kind, id), 0xff))
	}
	return nil
}

// current is OpenSpace without cleaning up.
func (db *DB) current(txn *badger.Txn, kind SpaceKind, id uint64) (*Space, error) {
	epoch, err := epochFrom(Get(txn, headKey(kind, id)))
	if err != nil {
		return nil, err
	}
	return db.space(kind, id, epoch), nil
}
