// Package vfs gives dragonboat the file system of Pebble.
package vfs

import (
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	expected "github.com/cockroachdb/pebble/vfs"
	"github.com/lni/vfs/guarded"
)

// File is an open file or directory.
type File = vfs.File

// FS is a file system.
type FS interface {
	expected.FS
	OpenForAppend(name string) (File, error)
}

// Default is the operating system's.
var Default FS = disk{guarded.Default}

type disk struct{ vfs.FS }

func (d disk) Stat(name string) (os.FileInfo, error) { return os.Stat(name) }

func (d disk) Create(name string) (File, error) {
	return d.FS.Create(name, vfs.WriteCategoryUnspecified)
}

func (d disk) ReuseForWrite(from, to string) (File, error) {
	return d.FS.ReuseForWrite(from, to, vfs.WriteCategoryUnspecified)
}

// OpenForAppend opens a file that exists, and that nobody else writes.
func (d disk) OpenForAppend(name string) (File, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	f, err := d.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	return &appender{File: f, end: info.Size()}, nil
}

type appender struct {
	File
	end int64
}

func (a *appender) Write(data []byte) (int, error) {
	n, err := a.WriteAt(data, a.end)
	a.end += int64(n)
	return n, err
}
