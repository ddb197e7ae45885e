package kv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/disk"
	"skein/storage/internal/valuelog"
)

// Garbage collection of the value log. A pass counts the live bytes of each file
// from the keys, so it needs no state across restarts. It copies the live values
// of the emptiest files with ordinary transactions, which a rollback undoes like
// any other write. A file is removed when neither a reader nor the checkpoint is older
// than the copies.
const (
	reclaimEvery = 5 * time.Second
	// Garbage of up to one part in garbageShare of the live bytes stays.
	garbageShare = 16
	// A round copies roundFiles files' worth of values, plus one file in roundShare.
	// That bounds the extra disk space that a pass needs.
	roundFiles = 2
	roundShare = 64
	// readerPatience is how long a pass waits for readers of old versions.
	readerPatience = time.Second
)

// valueFile is a value log file that Badger no longer appends to.
type valueFile struct {
	id         uint32
	size, live int64
}

// Collector is the garbage collector of the value log. One goroutine uses it.
type Collector struct {
	db   *DB
	stop <-chan struct{}
	// obsolete files hold no value that a reader at version or later needs.
	obsolete []uint32
	version  uint64
	// removed files may still be listed, until Badger's iterators are closed.
	removed map[uint32]bool
}

// NewCollector returns a garbage collector that works until stop is closed. A DB may
// have only one at work.
func (db *DB) NewCollector(stop <-chan struct{}) *Collector { return &Collector{db: db, stop: stop} }

// Collecting reports whether a running Collector is in the middle of a pass.
func (db *DB) Collecting() bool { return db.reclaiming.Load() }

// Run calls Pass periodically until the collector is stopped.
func (r *Collector) Run() {
	db := r.db
	if db.opts.Memory != nil {
		return
	}
	ticker := time.NewTicker(reclaimEvery)
	defer ticker.Stop()
	for again := true; ; {
		select {
		case <-r.stop:
			return
		case <-ticker.C:
		}
		if !db.garbage.Swap(false) && !again {
			continue
		}
		db.reclaiming.Store(true)
		err := r.Pass()
		db.reclaiming.Store(false)
		if again = err != nil; again && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrStopped) {
			db.opts.Logger.Warn("reclaiming disk space failed, will retry", "error", err)
		}
	}
}

// Pass works until little garbage is left. It returns context.DeadlineExceeded if
// readers still need obsolete files; the next pass goes on from there.
func (r *Collector) Pass() error {
	db := r.db
	var failures error
	failed := map[uint32]bool{} // a damaged value must not keep other files from being collected
	for {
		if err := r.removeObsolete(); err != nil {
			return err
		}
		files, err := r.survey()
		if err != nil {
			return err
		}
		files = slices.DeleteFunc(files, func(f valueFile) bool { return failed[f.id] })
		victims := pickVictims(files, db.badger.Opts().ValueLogFileSize)
		if len(victims) == 0 {
			return failures
		}
		keys := map[uint32][][]byte{}
		err = r.eachLargeValue(func(key []byte, file uint32, _ int64) {
			if victims[file] {
				keys[file] = append(keys[file], slices.Clone(key))
			}
		})
		if err != nil {
			return err
		}
		var emptied []uint32
		for _, file := range slices.Sorted(maps.Keys(victims)) {
			if err := r.relocateAll(file, keys[file]); err != nil {
				failed[file], failures = true, fmt.Errorf("value log file %d: %w", file, err)
				continue
			}
			emptied = append(emptied, file)
		}
		if err := r.retire(emptied); err != nil {
			return err
		}
	}
}

// survey lists the files with their live bytes.
func (r *Collector) survey() ([]valueFile, error) {
	db := r.db
	// Files are listed first: a transaction that begins later sees all their values.
	listed, err := disk.List(db.opts.Dir)
	if err != nil || len(listed.ValueLogs) < 2 {
		return nil, err
	}
	live := map[uint32]int64{}
	if err := r.eachLargeValue(func(_ []byte, file uint32, bytes int64) { live[file] += bytes }); err != nil {
		return nil, err
	}
	var files []valueFile
	removed := map[uint32]bool{}
	for _, name := range listed.ValueLogs[:len(listed.ValueLogs)-1] {
		id := disk.FileNumber(name)
		if r.removed[id] {
			removed[id] = true
			continue
		}
		info, err := os.Stat(filepath.Join(db.opts.Dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, valueFile{id: id, size: info.Size(), live: live[id]})
	}
	r.removed = removed
	return files, nil
}

// eachLargeValue visits the current values that are in the value log. The key is
// valid during the call only.
func (r *Collector) eachLargeValue(visit func(key []byte, file uint32, bytes int64)) error {
	db := r.db
	txn := db.badger.NewTransaction(false)
	defer txn.Discard()
	it := txn.NewIterator(badger.IteratorOptions{})
	defer it.Close()
	for it.Rewind(); it.Valid(); it.Next() {
		if Stopped(r.stop) {
			return ErrStopped
		}
		item := it.Item()
		if file, bytes, ok := valuelog.Locate(item); ok {
			visit(item.Key(), file, bytes)
		}
	}
	return nil
}

// pickVictims chooses the files of one round. Files without live values go first
// and alone, because removing them needs no free space.
func pickVictims(files []valueFile, fileBytes int64) map[uint32]bool {
	victims := map[uint32]bool{}
	excess := -fileBytes / 4
	for _, f := range files {
		excess += f.size - f.live - f.live/garbageShare
		if f.live == 0 {
			victims[f.id] = true
		}
	}
	if len(victims) > 0 {
		return victims
	}
	slices.SortFunc(files, func(a, b valueFile) int {
		return cmp.Compare(float64(a.live)/float64(a.size), float64(b.live)/float64(b.size))
	})
	copied := int64(0)
	for _, f := range files {
		if excess <= 0 || copied >= int64(roundFiles+len(files)/roundShare)*fileBytes {
			break
		}
		victims[f.id] = true
		excess, copied = excess-(f.size-f.live), copied+f.live
	}
	return victims
}

func (r *Collector) relocateAll(file uint32, keys [][]byte) error {
	db := r.db
	for _, key := range keys {
		if Stopped(r.stop) {
			return ErrStopped
		}
		// Copies must not use up the space that applying entries needs.
		if err := db.CheckSpace(valueLogBytes); err != nil {
			return err
		}
		if err := db.relocate(file, key); err != nil {
			return err
		}
	}
	return nil
}

// relocate writes a key's value again if it is still in the file. The value keeps
// its checksum, so damage stays detectable.
func (db *DB) relocate(file uint32, key []byte) error {
	db.commitMu.Lock()
	defer db.commitMu.Unlock()
	return db.badger.Update(func(txn *badger.Txn) error {
		item, err := txn.Get(key)
		if errors.Is(err, badger.ErrKeyNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		if at, _, ok := valuelog.Locate(item); !ok || at != file {
			return nil
		}
		return rawValue(item, func(value []byte) error {
			return txn.SetEntry(badger.NewEntry(key, slices.Clone(value)).WithMeta(item.UserMeta()))
		})
	})
}

// retire records that files hold no current value, and makes that durable.
func (r *Collector) retire(files []uint32) error {
	if len(files) == 0 {
		return nil
	}
	db := r.db
	db.opts.fault(FaultReclaim)
	// The write of no effect moves the checkpoint's own reader past the version.
	err := db.badger.Update(func(txn *badger.Txn) error {
		r.version = txn.ReadTs()
		return txn.Delete(headKey(0, 0))
	})
	if err == nil {
		err = db.sync(true)
	}
	if err == nil {
		r.obsolete = files
	}
	return err
}

func (r *Collector) removeObsolete() error {
	if len(r.obsolete) == 0 {
		return nil
	}
	db := r.db
	ctx, cancel := context.WithTimeout(context.Background(), readerPatience)
	defer cancel()
	if err := valuelog.WaitForReaders(ctx, db.badger, r.version); err != nil {
		return err
	}
	for len(r.obsolete) > 0 {
		if Stopped(r.stop) {
			return ErrStopped
		}
		file := r.obsolete[0]
		r.obsolete = r.obsolete[1:] // after a failure, the next survey finds the file again
		if err := db.removeValueFile(file); err != nil {
			return fmt.Errorf("removing value log file %d: %w", file, err)
		}
		r.removed[file] = true
		db.opts.fault(FaultReclaimed)
	}
	return nil
}

func (db *DB) removeValueFile(file uint32) error {
	// The open iterator defers the unlinking, which is slow, until commits go on.
	txn := db.badger.NewTransaction(false)
	defer txn.Discard()
	defer txn.NewIterator(badger.IteratorOptions{}).Close()
	db.commitMu.Lock()
	defer db.commitMu.Unlock()
	return valuelog.Remove(db.badger, file)
}
