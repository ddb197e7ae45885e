package records

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/wire"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
)

// Record is one pair of a Records group.
type Record struct{ Key, Value []byte }

// Records is a small ordered map for a state machine whose state is not table rows. Each update carries its log index.
// Records is safe for concurrent use, but the caller must order the updates.
type Records struct {
	db *kv.DB
	id uint64

	mu      sync.RWMutex
	space   *kv.Space
	applied uint64
	err     error // why the group cannot be used
}

const (
	keyApplied    = 'a'
	keyRecord     = 'k'
	recordVersion = 1
)

// Open returns the group with an id, which is empty if it never existed. If opening fails,
// ok is false, and every method but Applied returns the reason.
func Open(db *kv.DB, id uint64) (r *Records, ok bool) {
	r = &Records{db: db, id: id}
	if db.Closed() {
		r.err = kv.ErrClosed
		return r, false
	}
	sp, err := db.OpenSpace(kv.RecordSpace, id)
	if err == nil {
		r.space = sp
		r.applied, err = r.readApplied(sp)
	}
	if err != nil {
		r.err = fmt.Errorf("opening record group %d: %w", id, err)
	}
	return r, err == nil
}

// Inspect reads a group without opening it, and returns its applied index. visit gets each
// record in key order, with the error if its value is unreadable. It must not keep the key.
func Inspect(txn *badger.Txn, sp *kv.Space, visit func(key, value []byte, err error) error) (uint64, error) {
	applied, err := appliedFrom(kv.Get(txn, sp.Key([]byte{keyApplied})))
	if err != nil {
		return 0, err
	}
	read := func(key []byte, use func([]byte) error) error { return kv.Read(txn, key, use) }
	return applied, sp.Scan(txn, []byte{keyRecord}, func(key, stored []byte) error {
		value, err := recordValue(sp, key[1:], stored, read)
		return visit(key[1:], value, err)
	})
}

func (r *Records) readApplied(sp *kv.Space) (uint64, error) {
	return appliedFrom(r.db.Get(sp.Key([]byte{keyApplied})))
}

// appliedFrom reads the record of the applied index, 0 if there is none.
func appliedFrom(v []byte, err error) (uint64, error) {
	if errors.Is(err, badger.ErrKeyNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if len(v) != 9 || v[0] != recordVersion {
		return 0, fmt.Errorf("applied index of %d bytes, version unknown to this release", len(v))
	}
	return binary.BigEndian.Uint64(v[1:]), nil
}

// Applied is the log index of the last update, 0 for none.
func (r *Records) Applied() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.applied
}

// usable returns an error if the group cannot be used. The caller holds mu.
func (r *Records) usable() error {
	if r.err == nil && r.db.Closed() {
		return kv.ErrClosed
	}
	return r.err
}

// Update stores puts, then deletes keys, and the log index, in one step.
func (r *Records) Update(applied uint64, puts []Record, deletes [][]byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.usable(); err != nil {
		return err
	}
	batch := r.db.NewAtomicBatch()
	defer batch.Discard()
	for _, p := range puts {
		if err := r.put(batch, p); err != nil {
			return disk.WrapError(err, "updating record group %d", r.id)
		}
	}
	for _, k := range deletes {
		if err := errors.Join(batch.Delete(r.space.Key([]byte{keyRecord}, k)), r.deleteChunks(batch, k, 0)); err != nil {
			return disk.WrapError(err, "updating record group %d", r.id)
		}
	}
	value := binary.BigEndian.AppendUint64([]byte{recordVersion}, applied)
	if err := batch.Set(r.space.Key([]byte{keyApplied}), value); err != nil {
		return disk.WrapError(err, "updating record group %d", r.id)
	}
	if err := batch.Commit(); err != nil {
		return disk.WrapError(err, "updating record group %d", r.id)
	}
	r.applied = applied
	return nil
}

// Get returns a copy of a value and whether there is one.
func (r *Records) Get(key []byte) ([]byte, bool, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if err := r.usable(); err != nil {
		return nil, false, err
	}
	stored, err := r.db.Get(r.space.Key([]byte{keyRecord}, key))
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, disk.WrapError(err, "reading record group %d", r.id)
	}
	value, err := recordValue(r.space, key, stored, r.db.Read)
	return value, err == nil, disk.WrapError(err, "reading record group %d", r.id)
}

// Scan calls visit for every record whose key has the prefix, in key order, as
// of one moment. The slices belong to the callee.
func (r *Records) Scan(prefix []byte, visit func(key, value []byte) error) error {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if err := r.usable(); err != nil {
		return err
	}
	txn := r.db.Badger().NewTransaction(false)
	defer txn.Discard()
	err := r.space.Scan(txn, append([]byte{keyRecord}, prefix...), func(key, stored []byte) error {
		value, err := recordValue(r.space, key[1:], stored, r.db.Read)
		if err != nil {
			return err
		}
		return visit(bytes.Clone(key[1:]), value)
	})
	if errors.Is(err, wire.ErrChecksum) {
		return disk.WrapError(err, "reading record group %d", r.id)
	}
	return err
}

// Sync makes all updates durable.
func (r *Records) Sync() error { return r.db.Sync() }

// RecordsSnapshot is a pinned state of a Records group. Release it.
type RecordsSnapshot struct {
	txn     *badger.Txn
	space   *kv.Space
	applied uint64
	release sync.Once
}

// PrepareSnapshot pins the current state.
func (r *Records) PrepareSnapshot() (*RecordsSnapshot, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if err := r.usable(); err != nil {
		return nil, err
	}
	return &RecordsSnapshot{txn: r.db.Badger().NewTransaction(false), space: r.space, applied: r.applied}, nil
}

// Applied is the log index of the pinned state.
func (s *RecordsSnapshot) Applied() uint64 { return s.applied }

// Scan calls visit for every pinned record, in key order. visit must not keep the key.
func (s *RecordsSnapshot) Scan(visit func(key, value []byte) error) error {
	_, err := Inspect(s.txn, s.space, func(key, value []byte, err error) error {
		if err != nil {
			return err
		}
		return visit(key, value)
	})
	return disk.WrapError(err, "reading record group %d", s.space.ID())
}

// Save writes the pinned state, and fails if stop is closed.
func (s *RecordsSnapshot) Save(w io.Writer, stop <-chan struct{}) error {
	out, err := kv.NewSnapshotWriter(w, s.space, stop)
	if err != nil {
		return err
	}
	if err := s.space.Scan(s.txn, nil, out.Put); err != nil {
		return err
	}
	return out.Finish()
}

// Release unpins the state. It is idempotent.
func (s *RecordsSnapshot) Release() { s.release.Do(s.txn.Discard) }

// InstallSnapshot replaces the group by what Save wrote, durably. On an error
// the group is as before.
func (r *Records) InstallSnapshot(in io.Reader, stop <-chan struct{}) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.usable(); err != nil {
		return err
	}
	next, err := r.space.ReceiveSnapshot(in, stop)
	if err != nil {
		return fmt.Errorf("installing a snapshot of record group %d: %w", r.id, err)
	}
	applied, err := r.readApplied(next)
	if err != nil {
		return fmt.Errorf("installing a snapshot of record group %d: %w", r.id, err)
	}
	if err := next.MakeCurrent(); err != nil {
		return err
	}
	r.space, r.applied = next, applied
	return r.db.DeleteOtherEpochs(next)
}
