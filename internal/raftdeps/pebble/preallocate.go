package pebble

import (
	"strings"

	disk "github.com/cockroachdb/pebble/v2/vfs"
)

// smallLog is the size up to which a write-ahead log is not preallocated. Pebble would allocate a whole memtable's size
// in each store, even for an empty database.
const smallLog = 256 << 10

// lateAllocation defers the preallocation of new write-ahead logs.
type lateAllocation struct{ disk.FS }

func (l lateAllocation) Create(name string, category disk.DiskWriteCategory) (disk.File, error) {
	f, err := l.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return &growingLog{File: f}, nil
}

// growingLog is written by one goroutine at a time.
type growingLog struct {
	disk.File
	written, wanted int64 // wanted is where the deferred allocation ends, or 0
}

func (g *growingLog) Preallocate(offset, length int64) error {
	if g.written > smallLog {
		return g.File.Preallocate(offset, length)
	}
	g.wanted = offset + length
	return nil
}

func (g *growingLog) Write(data []byte) (int, error) {
	g.written += int64(len(data))
	if g.written > smallLog && g.wanted > 0 {
		_ = g.File.Preallocate(0, g.wanted) // Pebble ignores this error too.
		g.wanted = 0
	}
	return g.File.Write(data)
}
