package raftdir

import (
	"errors"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/lni/vfs/guarded"
)

// disk adds durable operations to a file system. Tests use one that simulates power loss.
type disk struct{ vfs.FS }

// ReplaceFile writes a file so that a crash leaves the old or the new content.
func ReplaceFile(path string, data []byte) error {
	return disk{guarded.Default}.replaceFile(path, data)
}

func (d disk) replaceFile(path string, data []byte) error {
	f, err := d.Create(path+".tmp", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return d.rename(path+".tmp", path)
}

func (d disk) readFile(path string) ([]byte, error) {
	f, err := d.Open(path)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(f)
	return data, errors.Join(err, f.Close())
}

func (d disk) isDir(path string) bool {
	info, err := d.Stat(path)
	return err == nil && info.IsDir()
}

// rename is durable. Both names must be in one directory.
func (d disk) rename(from, to string) error {
	if err := d.Rename(from, to); err != nil {
		return err
	}
	return d.syncDir(filepath.Dir(to))
}

func (d disk) syncDir(dir string) error {
	f, err := d.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
