// Package guarded is a file system whose writes go through hook.Write. Pebble and dragonboat
// end the process when a write fails, so they must not see that a disk is full.
package guarded

import (
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/lni/vfs/hook"
)

// Default is the operating system's file system.
var Default = Wrap(vfs.Default)

// Wrap guards a file system.
func Wrap(fs vfs.FS) vfs.FS { return guardedFS{fs} }

// entryBytes is about what a new name in a directory takes.
const entryBytes = 4 << 10

type guardedFS struct{ vfs.FS }

func (g guardedFS) Unwrap() vfs.FS { return g.FS }

func (g guardedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return open(name, func() (vfs.File, error) { return g.FS.Create(name, category) })
}

func (g guardedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return open(name, func() (vfs.File, error) { return g.FS.OpenReadWrite(name, category, opts...) })
}

func (g guardedFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return open(to, func() (vfs.File, error) { return g.FS.ReuseForWrite(from, to, category) })
}

func (g guardedFS) Link(from, to string) error {
	return hook.Write(to, entryBytes, func() error { return g.FS.Link(from, to) })
}

func (g guardedFS) Rename(from, to string) error {
	defer hook.Freed(to) // The rename may replace a file.
	return hook.Write(to, entryBytes, func() error { return g.FS.Rename(from, to) })
}

func (g guardedFS) MkdirAll(dir string, perm os.FileMode) error {
	return hook.Write(dir, entryBytes, func() error { return g.FS.MkdirAll(dir, perm) })
}

func (g guardedFS) Remove(name string) error {
	defer hook.Freed(name)
	return g.FS.Remove(name)
}

func (g guardedFS) RemoveAll(name string) error {
	defer hook.Freed(name)
	return g.FS.RemoveAll(name)
}

func open(name string, attempt func() (vfs.File, error)) (vfs.File, error) {
	f := &file{name: name}
	err := hook.Write(name, entryBytes, func() (err error) {
		f.File, err = attempt()
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// file resumes a write at the offset where it failed. It never retries a sync, because the operating system may have
// dropped the pages that it could not write.
type file struct {
	vfs.File
	name string
}

func (f *file) Write(data []byte) (written int, err error) {
	err = hook.Write(f.name, int64(len(data)), func() error {
		n, err := f.File.Write(data[written:])
		written += n
		return err
	})
	return written, err
}

func (f *file) WriteAt(data []byte, offset int64) (written int, err error) {
	err = hook.Write(f.name, int64(len(data)), func() error {
		n, err := f.File.WriteAt(data[written:], offset+int64(written))
		written += n
		return err
	})
	return written, err
}
