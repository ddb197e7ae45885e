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

// errDeferred ends a compaction that has no room. Pebble deletes its output, and starts it again.
var errDeferred = errors.New("the compaction is deferred")

// deferPause is how long such a compaction waits before it ends. Pebble has no pause of its own.
const deferPause = 2 * time.Second

// plainDisk takes the output of compactions. Tests replace it.
var plainDisk = disk.Default

// compactionsFail lets compactions write to the plain disk, past the guard of other writes. They
// would use up the disk reserve, and closing a store would wait for them.
type compactionsFail struct {
	disk.FS
	closing chan struct{}

	mu     sync.Mutex
	ctx    context.Context // nil unless somebody has asked since the last deferral
	cancel context.CancelFunc
}

// untilDeferral returns a context that ends when a compaction has no room. A requested
// compaction would otherwise wait for ever behind one that Pebble repeats.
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
