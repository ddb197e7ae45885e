package pebble

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	disk "github.com/cockroachdb/pebble/v2/vfs"
)

// errDeferred aborts a compaction on a full disk. Pebble deletes its output, and retries it.
var errDeferred = errors.New("the compaction is deferred")

// deferPause is how long such a compaction waits before it fails, because Pebble retries without backoff.
const deferPause = 2 * time.Second

// plainDisk takes the output of compactions. Tests replace it.
var plainDisk = disk.Default

// compactionsFail lets compactions bypass the guarded file system, so that they fail on a full disk. Otherwise they
// would use up the disk reserve, and closing a store would wait for them.
type compactionsFail struct {
	disk.FS
	closing chan struct{}

	mu     sync.Mutex
	ctx    context.Context // nil unless untilDeferral was called since the last deferral
	cancel context.CancelFunc
}

// untilDeferral returns a context that ends when a compaction finds the disk full. A manual compaction would otherwise
// wait forever behind one that Pebble keeps retrying.
func (c *compactionsFail) untilDeferral() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx == nil {
		c.ctx, c.cancel = context.WithCancel(context.Background())
	}
	return c.ctx
}

func (c *compactionsFail) Create(name string, category disk.DiskWriteCategory) (disk.File, error) {
	if category != "pebble-compaction" {
		return c.FS.Create(name, category)
	}
	f, err := plainDisk.Create(name, category)
	if err != nil {
		return nil, c.deferIfFull(err)
	}
	return compactionOutput{f, c}, nil
}

func (c *compactionsFail) deferIfFull(err error) error {
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return err
	}
	c.mu.Lock()
	if c.ctx != nil {
		c.cancel()
		c.ctx = nil
	}
	c.mu.Unlock()
	select {
	case <-c.closing:
	case <-time.After(deferPause):
	}
	return fmt.Errorf("%w: %w", errDeferred, err)
}

type compactionOutput struct {
	disk.File
	fs *compactionsFail
}

func (f compactionOutput) Write(data []byte) (int, error) {
	n, err := f.File.Write(data)
	return n, f.fs.deferIfFull(err)
}
