package groupcommit

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// recordDelay is the time after which a changed sync record is synced itself. No commit waits for that, so after a power
// failure the record may lack the writes of this last period.
const recordDelay = 100 * time.Millisecond

// recorder maintains the file of the SyncRecord. It is safe for concurrent use.
type recorder struct {
	path string
	file vfs.File

	syncing sync.Mutex // held while the stable copy is written and synced; taken before mu

	mu     sync.Mutex
	record SyncRecord
	buffer []byte
	dirty  bool        // The stable copy is behind, and timer runs.
	timer  *time.Timer // calls sync
	closed bool
	err    error // sticky, because a failed sync may have dropped the pages
}

// createRecorder replaces the file atomically and durably.
func createRecorder(fs Files, dir string, initial SyncRecord) (*recorder, error) {
	r := &recorder{path: filepath.Join(dir, SyncRecordName), record: initial}
	var err error
	r.file, err = fs.Create(r.path + ".tmp")
	if err != nil {
		return nil, err
	}
	content := make([]byte, recentCopy+syncRecordBytes)
	initial.Encode(content[stableCopy:])
	initial.Encode(content[recentCopy:])
	_, err = r.file.WriteAt(content, 0)
	if err = errors.Join(err, r.file.SyncData()); err == nil {
		err = errors.Join(fs.Rename(r.path+".tmp", r.path), syncDir(fs, dir))
	}
	if err != nil {
		return nil, errors.Join(err, r.file.Close())
	}
	r.timer = time.AfterFunc(time.Hour, func() { _ = r.sync() }) // The next caller gets the error.
	r.timer.Stop()
	return r, nil
}

// update changes the record and writes it, without waiting for the disk. A caller that lowers a claim must call sync
// before it acts on that.
func (r *recorder) update(change func(*SyncRecord)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.record
	change(&r.record)
	if r.record == before {
		return r.err
	}
	r.record.Sequence++
	r.writeCopy(recentCopy)
	if !r.dirty {
		r.dirty = true
		r.timer.Reset(recordDelay)
	}
	return r.err
}

// updateDurably is update followed by sync.
func (r *recorder) updateDurably(change func(*SyncRecord)) error {
	return cmp.Or(r.update(change), r.sync())
}

// sync makes the record durable.
func (r *recorder) sync() error {
	r.syncing.Lock()
	defer r.syncing.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.dirty || r.closed {
		return r.err
	}
	r.dirty = false
	r.timer.Stop()
	r.writeCopy(stableCopy)
	r.mu.Unlock()
	err := r.file.SyncData()
	r.mu.Lock()
	r.fail(err)
	return r.err
}

// writeCopy leaves a failure in err. The caller holds mu.
func (r *recorder) writeCopy(offset int64) {
	r.buffer = r.record.Encode(r.buffer)
	_, err := r.file.WriteAt(r.buffer, offset)
	r.fail(err)
}

func (r *recorder) fail(err error) {
	if err != nil && r.err == nil {
		r.err = fmt.Errorf("writing %s: %w", r.path, err)
	}
}

// close syncs the record and closes its file. No update may run or follow.
func (r *recorder) close() error {
	err := r.sync()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return err
	}
	r.closed = true
	return errors.Join(err, r.file.Close())
}
