package reserve

import (
	"time"

	"github.com/lni/vfs/hook"
)

// Priority limits how much of the reserve a write may use. Its value is the eighths of the reserve that the write must
// leave.
type Priority int64

const (
	// Essential writes keep the node answering: the Raft log, checkpoints and small commits.
	Essential Priority = 0
	// Rows is for rows that were accepted before the disk filled.
	Rows Priority = 1
	// Tables is for Badger's SSTables, which can wait a long time.
	Tables Priority = 2
	// Cleanup is for writes that briefly take space to free more, which another program may then take.
	Cleanup Priority = 3
	// Deferrable writes are the compactions of segments.
	Deferrable Priority = 5
)

const (
	retryEvery = 50 * time.Millisecond
	// overhead is released with every write, for the file system's own blocks.
	overhead = 16 << 10
)

// timeout is how long a write waits before it counts as stalled. Files that were deleted a
// moment ago may still take space.
const timeout = 2 * time.Second

func init() {
	hook.Write = func(path string, bytes int64, attempt func() error) error {
		return Write(path, Essential, bytes, attempt)
	}
	hook.Freed = func(path string) { For(path).Reclaim() }
}

// Write runs attempt, which adds about so many bytes below path, until it does not fail for lack
// of space. It returns that failure only if path has no open reserve. attempt must not call Write.
func Write(path string, p Priority, bytes int64, attempt func() error) error {
	err := attempt()
	if !IsFull(err) {
		return err
	}
	r := For(path)
	if r == nil {
		return err
	}
	for began, stalled := time.Now(), false; ; {
		if err = r.draw(p, bytes, attempt); !IsFull(err) {
			return err
		}
		if !stalled && time.Since(began) >= timeout {
			stalled = true
			r.log.Error("a write waits for disk space", "file", path, "bytes", bytes, "error", r.exhausted())
			if p == Essential {
				r.stalled.Add(1)
				defer r.stalled.Add(-1)
			}
		}
		select {
		case <-r.closed:
			return err
		case <-time.After(retryEvery):
		}
	}
}

// draw releases growing parts of the reserve until attempt has room. It releases nothing for a
// write that cannot fit, since another program would take the space.
func (r *Reserve) draw(p Priority, bytes int64, attempt func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := attempt()
	for step := bytes + overhead; IsFull(err) && r.spare(p) > 0 && r.Covers(r.dir, p, bytes); step *= 2 {
		if failure := r.release(min(step, r.spare(p))); failure != nil && !IsFull(failure) {
			r.log.Warn("releasing a part of the disk reserve failed", "error", failure)
			break
		}
		err = attempt()
	}
	return err
}

// spare is what a write of a priority may take from the reserve.
func (r *Reserve) spare(p Priority) int64 { return max(r.held.Load()-r.size/8*int64(p), 0) }

// Covers reports whether a write below dir would fit now, with the part of the reserve that its
// priority allows. Free space that the reserve is missing counts as a part of the reserve.
func (r *Reserve) Covers(dir string, p Priority, bytes int64) bool {
	if r == nil {
		free, _, err := Space(dir)
		return err == nil && free >= bytes
	}
	free, _, err := r.volume.space(dir)
	return err == nil && free-bytes >= r.size/8*int64(p)-r.held.Load()
}

// Stalled returns error 53100 while an essential write waits for space.
func (r *Reserve) Stalled() error {
	if r == nil || r.stalled.Load() == 0 {
		return nil
	}
	return r.exhausted()
}

// UnlessStalled returns the result of work, or that of Stalled as soon as it is an error. In
// that case work goes on, and undo is called if it succeeds later.
func (r *Reserve) UnlessStalled(work func() error, undo func()) error {
	result, left := make(chan error), make(chan struct{})
	defer close(left)
	go func() {
		err := work()
		select {
		case result <- err:
		case <-left:
			if err == nil {
				undo()
			}
		}
	}()
	ticker := time.NewTicker(retryEvery)
	defer ticker.Stop()
	for {
		select {
		case err := <-result:
			return err
		case <-ticker.C:
			if err := r.Stalled(); err != nil {
				return err
			}
		}
	}
}
