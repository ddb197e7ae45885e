package groupcommit

import (
	"cmp"
	"errors"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Files has the methods of dragonboat's file system that the WAL needs.
type Files interface {
	Create(name string) (vfs.File, error)
	Open(name string, options ...vfs.OpenOption) (vfs.File, error)
	OpenDir(name string) (vfs.File, error)
	Remove(name string) error
	Rename(from, to string) error
}

// position identifies a record of the WAL. Records count from 1 in each epoch.
type position struct{ epoch, record uint64 }

// wal is the shared write-ahead log. It is safe for concurrent use.
//
// Records wait in memory until somebody needs one of them durable. That caller writes and syncs all waiting records as
// one frame. Those who arrive meanwhile share the next frame.
type wal struct {
	file     vfs.File
	recorder *recorder
	// fileBytes is the size of the file. Only the running write uses it.
	fileBytes int64

	mu      sync.Mutex
	idle    sync.Cond // signals that a write has ended
	writing bool
	err     error // sticky, because a failed sync may have dropped the pages

	last    position // of the last record
	durable uint64   // records of this epoch
	size    int64    // of the header and the frames that are written or being written
	waiting []byte   // the next frame
	spare   []byte   // the buffer of the previous frame

	timer *time.Timer // calls syncDeferred
	due   time.Time   // of the timer; zero if no record is waiting for it
}

// createWAL creates an empty file, and makes it durable.
func createWAL(fs Files, path string, recorder *recorder, opening uint64) (*wal, error) {
	file, err := fs.Create(path)
	if err != nil {
		return nil, err
	}
	w := &wal{file: file, recorder: recorder, fileBytes: headerBytes}
	w.idle.L = &w.mu
	w.timer = time.AfterFunc(time.Hour, w.syncDeferred)
	w.timer.Stop()
	if err = errors.Join(w.reset(), syncDir(fs, filepath.Dir(path))); err == nil {
		err = recorder.update(func(r *SyncRecord) { r.Opening, r.WALBytes = opening, headerBytes })
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return w, nil
}

func syncDir(fs Files, path string) error {
	dir, err := fs.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// append adds a record, and returns once it is durable. With a delay above 0, it returns at once, and the record is
// synced within about that time.
func (w *wal) append(record []byte, delay time.Duration) (position, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = appendRecord(w.waiting, record)
	w.last.record++
	at := w.last
	if delay == 0 || len(w.waiting) >= maxDeferredBytes {
		return at, w.syncTo(at)
	}
	if due := time.Now().Add(delay); w.due.IsZero() || due.Before(w.due) {
		w.due = due
		w.timer.Reset(delay)
	}
	return at, w.err
}

// sync makes all records durable.
func (w *wal) sync() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.syncTo(w.last)
}

// syncDeferred leaves a failure to the next caller, who gets it from err.
func (w *wal) syncDeferred() { _ = w.sync() }

// syncTo returns once a record is durable. The caller holds mu.
func (w *wal) syncTo(at position) error {
	for w.err == nil && w.last.epoch == at.epoch && w.durable < at.record {
		if w.writing {
			w.idle.Wait()
			continue
		}
		frame, offset, upTo := finishFrame(at.epoch, w.waiting), w.size, w.last.record
		w.size += int64(len(frame))
		w.waiting, w.due = w.spare[:0], time.Time{}
		w.timer.Stop()
		w.write(func() error { return w.writeFrame(frame, offset, position{at.epoch, upTo}) })
		w.spare, w.durable = frame, upTo
	}
	return w.err
}

// writeFrame makes a frame durable, and records that. last is the position of its last record.
func (w *wal) writeFrame(frame []byte, offset int64, last position) error {
	end := offset + int64(len(frame))
	grows := end > w.fileBytes
	if grows {
		w.fileBytes = (end/growBytes + 1) * growBytes
		frame = append(frame, make([]byte, w.fileBytes-end)...)
	}
	if err := w.writeSynced(frame, offset); err != nil {
		return err
	}
	err := w.recorder.update(func(r *SyncRecord) {
		r.WALBytes, r.WALEpoch, r.WALRecords = uint64(w.fileBytes), last.epoch, last.record
	})
	if err == nil && grows {
		err = w.recorder.sync()
	}
	return err
}

// writeHeader begins an epoch. The sync record must first give up the records of the previous one.
func (w *wal) writeHeader(epoch uint64) error {
	if err := w.recorder.updateDurably(func(r *SyncRecord) { r.WALEpoch, r.WALRecords = 0, 0 }); err != nil {
		return err
	}
	return w.writeSynced(encodeHeader(epoch), 0)
}

func (w *wal) writeSynced(data []byte, offset int64) error {
	if _, err := w.file.WriteAt(data, offset); err != nil {
		return err
	}
	return w.file.SyncData()
}

// write releases mu while toDisk runs. The caller holds mu, and no other write is running.
func (w *wal) write(toDisk func() error) {
	w.writing = true
	w.mu.Unlock()
	err := toDisk()
	w.mu.Lock()
	w.writing, w.err = false, cmp.Or(w.err, err)
	w.idle.Broadcast()
}

// fail makes all later calls fail.
func (w *wal) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = cmp.Or(w.err, err)
}

// bytes returns the size of the records of this epoch.
func (w *wal) bytes() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.size + int64(len(w.waiting))
}

// reset begins a new epoch, and drops all records. They must be durable elsewhere. No append may run meanwhile.
func (w *wal) reset() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dropRecords()
	if w.err == nil {
		epoch := w.last.epoch
		w.write(func() error { return w.writeHeader(epoch) })
	}
	return w.err
}

// close drops the waiting records, and closes the file. No append may run or follow.
func (w *wal) close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dropRecords()
	return errors.Join(w.err, w.file.Close())
}

// dropRecords waits for the running write. The caller holds mu.
func (w *wal) dropRecords() {
	for w.writing {
		w.idle.Wait()
	}
	w.timer.Stop()
	w.last, w.durable, w.size = position{epoch: newEpoch()}, 0, headerBytes
	w.waiting, w.due = w.waiting[:0], time.Time{}
}
