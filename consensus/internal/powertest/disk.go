// Package powertest turns the kill of a process into a power failure.
//
// The process writes real files through a Disk, which keeps an undo log of each file's unsynced sectors. After the kill,
// LoseUnsynced takes some of them back. Synced bytes always survive. So do all changes of directories, and all writes
// that bypass the Disk. A file that is written through the Disk must also be synced through it.
package powertest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// An undo log is empty while its file is synced. Otherwise it has the file's synced size, and then the offset and the
// synced content of each overwritten sector.
const (
	sectorBytes = 512
	numberBytes = 8
	undoSuffix  = ".undo"
)

// Disk records the unsynced writes of one process. It is safe for concurrent use, and keeps its files open until the kill.
type Disk struct {
	dir        string
	beforeSync func()

	mu     sync.Mutex
	inodes map[uint64]*inode
}

// NewDisk keeps its undo logs in dir, an empty directory on the volume of the files. It calls beforeSync before each sync
// of a file takes effect.
func NewDisk(dir string, beforeSync func()) *Disk {
	return &Disk{dir: dir, beforeSync: beforeSync, inodes: map[uint64]*inode{}}
}

// inode is the state that all handles of a file share.
type inode struct {
	mu         sync.Mutex
	data, undo *os.File
	syncedSize int64
	saved      map[int64]bool // the sectors in the undo log, by offset; nil while the file is synced
}

// track wraps a file that has just been opened. Its sequential writes start at offset 0.
func (d *Disk) track(path string, f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	node, err := d.inodeOf(path)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &file{File: f, disk: d, node: node}, nil
}

func (d *Disk) inodeOf(path string) (*inode, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	number := info.Sys().(*syscall.Stat_t).Ino
	if known := d.inodes[number]; known != nil {
		return known, nil
	}
	// A hard link finds the file after a rename, and keeps its number from being reused.
	node, link := &inode{}, filepath.Join(d.dir, fmt.Sprint(number))
	if err := os.Link(path, link); err != nil {
		return nil, err
	}
	node.data, err = os.Open(link)
	if err != nil {
		return nil, err
	}
	node.undo, err = os.OpenFile(link+undoSuffix, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	d.inodes[number] = node
	return node, nil
}

// save logs the synced sectors that a write is about to change. The caller holds mu.
func (n *inode) save(offset int64, length int) error {
	var records []byte
	if n.saved == nil {
		info, err := n.data.Stat()
		if err != nil {
			return err
		}
		n.syncedSize, n.saved = info.Size(), map[int64]bool{}
		records = binary.BigEndian.AppendUint64(records, uint64(n.syncedSize))
	}
	for at := offset - offset%sectorBytes; at < min(offset+int64(length), n.syncedSize); at += sectorBytes {
		if n.saved[at] {
			continue
		}
		var sector [sectorBytes]byte
		if _, err := n.data.ReadAt(sector[:], at); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		n.saved[at] = true
		records = append(binary.BigEndian.AppendUint64(records, uint64(at)), sector[:]...)
	}
	_, err := n.undo.Write(records)
	return err
}

type file struct {
	vfs.File
	disk *Disk
	node *inode
	next int64 // where Write continues
}

func (f *file) Write(data []byte) (int, error) {
	n, err := f.WriteAt(data, f.next)
	f.next += int64(n)
	return n, err
}

func (f *file) WriteAt(data []byte, offset int64) (int, error) {
	f.node.mu.Lock()
	defer f.node.mu.Unlock()
	if err := f.node.save(offset, len(data)); err != nil {
		return 0, err
	}
	return f.File.WriteAt(data, offset)
}

// Sync needs no real sync, because the operating system outlives the kill.
func (f *file) Sync() error {
	f.node.mu.Lock()
	defer f.node.mu.Unlock()
	f.disk.beforeSync()
	f.node.saved = nil
	return f.node.undo.Truncate(0)
}

func (f *file) SyncData() error { return f.Sync() }

// SyncTo promises no durability.
func (f *file) SyncTo(int64) (fullSync bool, err error) { return false, nil }
