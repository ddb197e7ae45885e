package groupcommit

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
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
	// A deferred write is synced after these times at the latest, so that a crash of an idle worker loses nothing.
	commitIndexDelay = time.Second
	entryDelay       = 50 * time.Millisecond
)

// LogDB is dragonboat's log store with a shared WAL. Until Enable is called, it syncs each write in its own store, and
// writes nothing that dragonboat alone would not. It is safe for concurrent use.
type LogDB struct {
	raftio.ILogDB // writes without a sync
	fs            Files
	path          string
	stores        []store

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
// one step worker.
func Open(db raftio.ILogDB, stores []Store, files Files, dir string) (*LogDB, error) {
	l := &LogDB{ILogDB: db, fs: files, path: filepath.Join(dir, FileName), stores: make([]store, len(stores))}
	for i, s := range stores {
		l.stores[i].db, l.stores[i].votes = s, map[raftio.NodeInfo]vote{}
	}
	if err := l.replay(); err != nil {
		return nil, fmt.Errorf("replaying %s: %w", l.path, err)
	}
	return l, nil
}

// replay gives the stores the records that they lack, and removes the WAL.
func (l *LogDB) replay() error {
	file, err := l.fs.Open(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	data, err := io.ReadAll(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	epoch, records, err := decode(data)
	if err != nil {
		return err
	}
	markers := make([]position, len(l.stores))
	for i := range l.stores {
		if markers[i], err = l.stores[i].marker(); err != nil {
			return err
		}
	}
	for i, record := range records {
		number, updates, err := decodeRecord(record)
		if err != nil {
			return err
		}
		if number >= len(l.stores) {
			return fmt.Errorf("%w: a record names store %d", errDamaged, number)
		}
		at := position{epoch, uint64(i) + 1}
		if last := markers[number]; last.epoch == epoch && last.record >= at.record {
			continue
		}
		if err := l.stores[number].receive(at, func() error { return l.ILogDB.SaveRaftState(updates, uint64(number)+1) }); err != nil {
			return err
		}
	}
	if err := l.syncStores(); err != nil {
		return err
	}
	return l.remove()
}

// Enable starts to use the WAL. A release that does not replay it must be unable to open the directory from then on.
func (l *LogDB) Enable() error {
	l.resetting.Lock()
	defer l.resetting.Unlock()
	if l.closed || l.wal.Load() != nil {
		return nil
	}
	w, err := createWAL(l.fs, l.path)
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
	s, write := &l.stores[number], func() error { return l.ILogDB.SaveRaftState(updates, worker) }
	delay, w := s.delay(updates), l.wal.Load()
	if w == nil || snapshot || bytes > maxRecordBytes || !l.hasRoom(w) {
		return l.writeThrough(s, write)
	}
	var err error
	if s.record, err = encodeRecord(s.record[:0], number, updates); err != nil {
		return err
	}
	l.resetting.RLock()
	defer l.resetting.RUnlock()
	at, err := w.append(s.record, delay)
	if err != nil {
		return fmt.Errorf("writing %s: %w", l.path, err)
	}
	return s.receive(at, write)
}

// writeThrough makes a write durable in its own store.
func (l *LogDB) writeThrough(s *store, write func() error) error {
	if err := l.Sync(); err != nil {
		return err
	}
	s.mu.Lock()
	err := write()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	return s.sync()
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
		syncs.Go(func() { errs[i] = l.stores[i].sync() })
	}
	syncs.Wait()
	return errors.Join(errs...)
}

// remove deletes the WAL. That must be durable before a store gets a write that a replay would undo.
func (l *LogDB) remove() error {
	if err := l.fs.Remove(l.path); err != nil {
		return err
	}
	return syncDir(l.fs, filepath.Dir(l.path))
}

func (l *LogDB) storeOf(group uint64) *store { return &l.stores[group%uint64(len(l.stores))] }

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
	return l.writeThrough(l.storeOf(group), func() error { return l.ILogDB.SaveBootstrapInfo(group, replica, bootstrap) })
}

// SaveSnapshots implements raftio.ILogDB. dragonboat requires all updates to belong to one store.
func (l *LogDB) SaveSnapshots(updates []raftpb.Update) error {
	if len(updates) == 0 {
		return nil
	}
	return l.writeThrough(l.storeOf(updates[0].ShardID), func() error { return l.ILogDB.SaveSnapshots(updates) })
}

// ImportSnapshot implements raftio.ILogDB.
func (l *LogDB) ImportSnapshot(snapshot raftpb.Snapshot, replica uint64) error {
	return l.writeThrough(l.storeOf(snapshot.ShardID), func() error { return l.ILogDB.ImportSnapshot(snapshot, replica) })
}

// RemoveEntriesTo implements raftio.ILogDB.
func (l *LogDB) RemoveEntriesTo(group, replica, index uint64) error {
	return l.writeThrough(l.storeOf(group), func() error { return l.ILogDB.RemoveEntriesTo(group, replica, index) })
}

// RemoveNodeData implements raftio.ILogDB.
func (l *LogDB) RemoveNodeData(group, replica uint64) error {
	s := l.storeOf(group)
	return l.writeThrough(s, func() error {
		delete(s.votes, raftio.GetNodeInfo(group, replica))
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
	return errors.Join(err, l.ILogDB.Close())
}
