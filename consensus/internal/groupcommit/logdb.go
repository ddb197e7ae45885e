package groupcommit

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/internal/proto/vitals"
)

// DeferredClient is the client id of the entries that need no sync of their own. Only a group's only member may propose
// such entries, because a follower's reply promises that they are durable.
const DeferredClient uint64 = 0x736b_6569_6e2d_6465

// FileName is the name of the WAL in dragonboat's directory.
const FileName = "skein-shared.wal"

const (
	// maxRecordBytes bounds a write that goes through the WAL.
	maxRecordBytes = 64 << 10
	// maxDeferredBytes bounds the records that wait in memory.
	maxDeferredBytes = 256 << 10
	// resetBytes is the size from which the WAL is emptied and reused. A sync is cheaper if the file does not grow.
	resetBytes = 2 << 20
	// From maxWALBytes on, writes bypass the WAL until it has been emptied. That takes long only if a store has stalled.
	maxWALBytes = 2 * resetBytes
	// The file grows in steps of growBytes. Each size is recorded durably, so that a shortened file is always noticed.
	growBytes = 64 << 10
	// A deferred write is synced after these times at the latest, so that a crash of an idle worker loses nothing.
	commitIndexDelay = time.Second
	entryDelay       = 50 * time.Millisecond
)

// LogDB is dragonboat's log store with a shared WAL. Until Enable is called, it syncs each write in its own store.
// It is safe for concurrent use.
type LogDB struct {
	raftio.ILogDB // writes without a sync
	fs            Files
	path          string
	stores        [Stores]store
	recorder      *recorder
	saving        [Stores]vitals.Stopwatch // of each step worker
	saved         atomic.Int64             // their bytes

	// resetting is shared from the append of a record until its store has received it. It is held alone to create, empty or
	// close the WAL.
	resetting sync.RWMutex
	wal       atomic.Pointer[wal] // nil before Enable and after Close
	closed    bool
	resetDue  atomic.Bool    // reset is running
	resets    sync.WaitGroup // of that goroutine
}

// Open takes over the syncs of a log store, and replays the WAL in a directory if there is one. db must write to stores
// without a sync, and must put a group into the store with the number of its id modulo len(stores). Each store must have
// one step worker. Open replaces the SyncRecord, so the directory must have been checked against it.
func Open(db raftio.ILogDB, stores []Store, files Files, dir string) (_ *LogDB, err error) {
	if len(stores) != Stores {
		return nil, fmt.Errorf("the Raft log has %d stores instead of %d", len(stores), Stores)
	}
	l := &LogDB{ILogDB: db, fs: files, path: filepath.Join(dir, FileName)}
	var opened SyncRecord
	for i, s := range stores {
		if err := l.stores[i].open(s); err != nil {
			return nil, err
		}
		opened.Writes[i] = l.stores[i].writes.Load() // Pebble has flushed all that it found.
	}
	l.recorder, err = createRecorder(files, dir, opened)
	if err != nil {
		return nil, fmt.Errorf("creating the sync record in %s: %w", dir, err)
	}
	if err := l.replay(); err != nil {
		return nil, errors.Join(fmt.Errorf("replaying %s: %w", l.path, err), l.recorder.close())
	}
	return l, nil
}

// Enable starts to use the WAL. A release that does not replay it must be unable to open the directory from then on.
// opening is a number that grows whenever any release opens the stores.
func (l *LogDB) Enable(opening uint64) error {
	l.resetting.Lock()
	defer l.resetting.Unlock()
	if l.closed || l.wal.Load() != nil {
		return nil
	}
	w, err := createWAL(l.fs, l.path, l.recorder, opening)
	if err != nil {
		return fmt.Errorf("creating %s: %w", l.path, err)
	}
	l.wal.Store(w)
	return nil
}

// Sync makes the deferred writes durable.
func (l *LogDB) Sync() error {
	if w := l.wal.Load(); w != nil {
		return w.sync()
	}
	return nil
}

// SaveRaftState implements raftio.ILogDB.
func (l *LogDB) SaveRaftState(updates []raftpb.Update, worker uint64) error {
	bytes, snapshot, members := 0, false, false
	for i := range updates {
		u := &updates[i]
		if members = members || changesMembers(u); changesLog(u) {
			bytes, snapshot = bytes+u.SizeUpperLimit(), snapshot || !raftpb.IsEmptySnapshot(u.Snapshot)
		}
	}
	if bytes == 0 && members {
		return l.Sync()
	} else if bytes == 0 {
		return nil
	}
	number := int(worker - 1)
	l.saving[number].Start()
	defer l.saving[number].Stop()
	defer l.saved.Add(int64(bytes))
	s, write := &l.stores[number], func() error { return l.ILogDB.SaveRaftState(updates, worker) }
	delay, w := s.delay(updates), l.wal.Load()
	if w == nil || snapshot || bytes > maxRecordBytes || !l.hasRoom(w) {
		return l.writeThrough(number, write)
	}
	var err error
	s.record, err = encodeRecord(s.record[:0], number, updates)
	if err != nil {
		return err
	}
	l.resetting.RLock()
	defer l.resetting.RUnlock()
	at, err := w.append(s.record, delay)
	if err != nil {
		return fmt.Errorf("writing %s: %w", l.path, err)
	}
	return s.write(at, write)
}

// Progress samples the calls of SaveRaftState. It never waits.
func (l *LogDB) Progress() vitals.Disk {
	disk := vitals.Disk{Saved: l.saved.Load()}
	for i := range l.saving {
		disk.Pending = max(disk.Pending, l.saving[i].Pending())
	}
	return disk
}

// writeThrough makes a write durable in its own store.
func (l *LogDB) writeThrough(number int, write func() error) error {
	if err := l.Sync(); err != nil {
		return err
	}
	if err := l.stores[number].write(position{}, write); err != nil {
		return err
	}
	return l.syncStore(number)
}

// syncStore makes a store's writes durable, and records that.
func (l *LogDB) syncStore(number int) error {
	writes, err := l.stores[number].sync()
	if err != nil {
		return err
	}
	return l.recorder.update(func(r *SyncRecord) { r.Writes[number] = max(r.Writes[number], writes) })
}

// hasRoom reports whether the WAL takes another record. It starts a reset in time.
func (l *LogDB) hasRoom(w *wal) bool {
	size := w.bytes()
	if size >= resetBytes && l.resetDue.CompareAndSwap(false, true) {
		l.resets.Go(func() { l.reset(w) })
	}
	return size < maxWALBytes
}

// reset empties the WAL, or makes it fail all later writes. All groups wait meanwhile. So it first syncs the stores without
// the lock, which waits out a store that has stalled or that is syncing a bulk load.
func (l *LogDB) reset(w *wal) {
	defer l.resetDue.Store(false)
	err := l.syncStores()
	l.resetting.Lock()
	defer l.resetting.Unlock()
	if err = errors.Join(err, l.syncStores()); err == nil {
		err = w.reset()
	}
	if err != nil {
		w.fail(err)
	}
}

func (l *LogDB) syncStores() error {
	var syncs sync.WaitGroup
	errs := make([]error, len(l.stores))
	for i := range l.stores {
		syncs.Go(func() { errs[i] = l.syncStore(i) })
	}
	syncs.Wait()
	return errors.Join(errs...)
}

// remove deletes the WAL. That must be durable before a store gets a write that a replay would undo.
func (l *LogDB) remove() error {
	if err := l.recorder.updateDurably(func(r *SyncRecord) { r.WALBytes, r.WALEpoch, r.WALRecords = 0, 0, 0 }); err != nil {
		return err
	}
	if err := l.fs.Remove(l.path); err != nil {
		return err
	}
	return syncDir(l.fs, filepath.Dir(l.path))
}

func storeOf(group uint64) int { return int(group % Stores) }

// ReadRaftState implements raftio.ILogDB. dragonboat applies entries before it stores their commit index, so a crash can
// leave a snapshot that is ahead of that index. dragonboat would panic at such a state, although a snapshot is committed.
func (l *LogDB) ReadRaftState(group, replica, snapshotIndex uint64) (raftio.RaftState, error) {
	stored, err := l.ILogDB.ReadRaftState(group, replica, snapshotIndex)
	if err == nil && !raftpb.IsEmptyState(stored.State) {
		stored.State.Commit = max(stored.State.Commit, snapshotIndex)
	}
	return stored, err
}

// SaveBootstrapInfo implements raftio.ILogDB.
func (l *LogDB) SaveBootstrapInfo(group, replica uint64, bootstrap raftpb.Bootstrap) error {
	return l.writeThrough(storeOf(group), func() error { return l.ILogDB.SaveBootstrapInfo(group, replica, bootstrap) })
}

// SaveSnapshots implements raftio.ILogDB. dragonboat requires all updates to belong to one store.
func (l *LogDB) SaveSnapshots(updates []raftpb.Update) error {
	if len(updates) == 0 {
		return nil
	}
	return l.writeThrough(storeOf(updates[0].ShardID), func() error { return l.ILogDB.SaveSnapshots(updates) })
}

// ImportSnapshot implements raftio.ILogDB.
func (l *LogDB) ImportSnapshot(snapshot raftpb.Snapshot, replica uint64) error {
	return l.writeThrough(storeOf(snapshot.ShardID), func() error { return l.ILogDB.ImportSnapshot(snapshot, replica) })
}

// RemoveEntriesTo implements raftio.ILogDB.
func (l *LogDB) RemoveEntriesTo(group, replica, index uint64) error {
	return l.writeThrough(storeOf(group), func() error { return l.ILogDB.RemoveEntriesTo(group, replica, index) })
}

// RemoveNodeData implements raftio.ILogDB.
func (l *LogDB) RemoveNodeData(group, replica uint64) error {
	return l.writeThrough(storeOf(group), func() error {
		delete(l.stores[storeOf(group)].votes, raftio.GetNodeInfo(group, replica))
		return l.ILogDB.RemoveNodeData(group, replica)
	})
}

// Close implements raftio.ILogDB. No write may run or follow. After a failure the WAL stays, and the next Open replays it.
func (l *LogDB) Close() (err error) {
	l.resets.Wait()
	l.resetting.Lock()
	defer l.resetting.Unlock()
	l.closed = true
	if w := l.wal.Load(); w != nil {
		if err = errors.Join(w.sync(), l.syncStores(), w.close()); err == nil {
			err = l.remove()
			l.wal.Store(nil)
		}
	}
	return errors.Join(err, l.recorder.close(), l.ILogDB.Close())
}
