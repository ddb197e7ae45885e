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

	"skein/internal/base/reserve"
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
	// Garbage of up to 1/garbageShare of the live bytes is tolerated.
	garbageShare = 16
	// A round copies roundFiles files' worth of values, plus one file in roundShare.
	// That bounds the extra disk space that a pass needs.
	roundFiles = 2
	roundShare = 64
	// readerTimeout is how long a pass waits for readers of old versions.
	readerTimeout = time.Second
)

// valueFile is a value log file that Badger no longer appends to.
type valueFile struct {
	id         uint32
	size, live int64
}

// largeValue is a live value in the value log.
type largeValue struct {
	key   []byte
	bytes int64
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

// Collect has the running Collector make a pass now. It waits for that, unless ctx ends or stop is closed.
func (db *DB) Collect(ctx context.Context, stop <-chan struct{}) {
	done := make(chan struct{})
	for ask := db.passes; ; ask = nil {
		select {
		case ask <- done:
			continue
		case <-done:
		case <-ctx.Done():
		case <-stop:
		}
		return
	}
}

// Run calls Pass periodically until the collector is stopped.
func (r *Collector) Run() {
	db := r.db
	if db.opts.Memory != nil {
		return
	}
	ticker := time.NewTicker(reclaimEvery)
	defer ticker.Stop()
	for again := true; ; {
		var asked chan struct{}
		select {
		case <-r.stop:
			return
		case <-ticker.C:
		case asked = <-db.passes:
		}
		if !db.garbage.Swap(false) && !again && asked == nil {
			continue
		}
		db.reclaiming.Store(true)
		err := r.Pass()
		db.reclaiming.Store(false)
		if asked != nil {
			close(asked)
		}
		if again = err != nil; again && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrStopped) {
			db.opts.Logger.Warn("reclaiming disk space failed, will retry", "error", err)
		}
	}
}

// Pass works until little garbage is left. It returns context.DeadlineExceeded if
// readers still need obsolete files; the next pass goes on from there.
func (r *Collector) Pass() error {
	db := r.db
	if err := r.endWastedFile(); err != nil {
		return err
	}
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
		if err := db.keepAffordable(victims, files); err != nil {
			return err
		}
		keys := map[uint32][]largeValue{}
		err = r.eachLargeValue(func(key []byte, file uint32, bytes int64) {
			if victims[file] {
				keys[file] = append(keys[file], largeValue{slices.Clone(key), bytes})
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

// keepAffordable reduces a round's victims to the emptiest one if the disk is nearly full. It
// fails if not even the copies of that one fit.
func (db *DB) keepAffordable(victims map[uint32]bool, files []valueFile) error {
	files = slices.DeleteFunc(slices.Clone(files), func(f valueFile) bool { return !victims[f.id] })
	var copies int64
	for _, f := range files {
		copies += f.live
	}
	if copies == 0 || db.CheckSpace(copies) == nil {
		return nil
	}
	emptiest := slices.MinFunc(files, func(a, b valueFile) int { return cmp.Compare(a.live, b.live) })
	maps.DeleteFunc(victims, func(id uint32, _ bool) bool { return id != emptiest.id })
	return db.admit(reserve.Cleanup, emptiest.live)
}

// endWastedFile makes Badger start another file if the disk is nearly full and the active
// file is mostly garbage. Nothing else would end that file while rows are refused.
func (r *Collector) endWastedFile() error {
	db := r.db
	active, size := db.files.ValueLogEnd()
	if fileBytes := db.badger.Opts().ValueLogFileSize; size < fileBytes/8 || db.CheckSpace(8*fileBytes) == nil {
		return nil
	}
	var live int64
	err := r.eachLargeValue(func(_ []byte, file uint32, bytes int64) {
		if file == active {
			live += bytes
		}
	})
	if err != nil || live > size/2 {
		return err
	}
	return db.commitEntry(len(idleKey), 0, &db.commitMu, func(txn *badger.Txn) error {
		valuelog.EndFile(db.badger)
		return txn.Delete(idleKey)
	})
}

// idleKey is the key that a no-op write deletes.
var idleKey = headKey(0, 0)

func (r *Collector) relocateAll(file uint32, values []largeValue) error {
	db := r.db
	for _, v := range values {
		if Stopped(r.stop) {
			return ErrStopped
		}
		// Copies must not use up the space that the Raft log needs.
		if err := db.admit(reserve.Cleanup, v.bytes); err != nil {
			return err
		}
		if err := db.relocate(file, v); err != nil {
			return err
		}
	}
	return nil
}

// relocate writes a key's value again if it is still in the file. The value keeps
// its checksum, so damage stays detectable.
func (db *DB) relocate(file uint32, v largeValue) error {
	key := v.key
	return db.commitEntry(len(key), int(v.bytes), &db.commitMu, func(txn *badger.Txn) error {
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
	// A no-op write moves the checkpoint's pin past the version.
	err := db.update(func(txn *badger.Txn) error {
		r.version = txn.ReadTs()
		return txn.Delete(idleKey)
	})
	if err == nil {
		err = db.sync()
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
	ctx, cancel := context.WithTimeout(context.Background(), readerTimeout)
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
		db.reserve.Reclaim()
		db.opts.fault(FaultReclaimed)
	}
	return nil
}

func (db *DB) removeValueFile(file uint32) error {
	// An open iterator defers the slow unlink until commits have resumed.
	txn := db.badger.NewTransaction(false)
	defer txn.Discard()
	defer txn.NewIterator(badger.IteratorOptions{}).Close()
	db.commitMu.Lock()
	defer db.commitMu.Unlock()
	return valuelog.Remove(db.badger, file)
}
