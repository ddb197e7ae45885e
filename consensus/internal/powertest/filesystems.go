package powertest

import (
	"os"
	_ "unsafe" // for go:linkname

	"github.com/cockroachdb/pebble/v2/vfs"
	_ "github.com/lni/dragonboat/v4" // defines dragonboatDefault
	raftvfs "github.com/lni/vfs"
	"github.com/lni/vfs/guarded"
)

// With any file system but this one, dragonboat swallows the panics of its workers, and opens Pebble in another way.
//
//go:linkname dragonboatDefault github.com/lni/dragonboat/v4/internal/vfs.DefaultFS
var dragonboatDefault raftvfs.FS

// Install puts the disk below the file systems of the Raft directory. Call it before the process starts a node.
func (d *Disk) Install() {
	guarded.Default = pebbleFS{guarded.Default, d}
	raftvfs.Default = raftFS{raftvfs.Default, d}
	dragonboatDefault = raftvfs.Default
}

// pebbleFS tracks the files of Pebble and of package raftdir.
type pebbleFS struct {
	vfs.FS
	disk *Disk
}

func (p pebbleFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	return p.disk.track(name, f, err)
}

func (p pebbleFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := p.FS.OpenReadWrite(name, category, options...)
	return p.disk.track(name, f, err)
}

func (p pebbleFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.ReuseForWrite(from, to, category)
	return p.disk.track(to, f, err)
}

// raftFS tracks the files of dragonboat and of package groupcommit.
type raftFS struct {
	raftvfs.FS
	disk *Disk
}

func (r raftFS) Create(name string) (vfs.File, error) {
	f, err := r.FS.Create(name)
	return r.disk.track(name, f, err)
}

func (r raftFS) ReuseForWrite(from, to string) (vfs.File, error) {
	f, err := r.FS.ReuseForWrite(from, to)
	return r.disk.track(to, f, err)
}

func (r raftFS) OpenForAppend(name string) (vfs.File, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	f, err := r.FS.OpenForAppend(name)
	if f, err = r.disk.track(name, f, err); err == nil {
		f.(*file).next = info.Size()
	}
	return f, err
}
