package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"skein/consensus/internal/raftdir"
)

// discardedFile says that everything in the directory is to be deleted.
const discardedFile = "skein-discarded"

// Discard empties the directory of a removed node. After a crash, Prepare completes that.
func Discard(dir string) error {
	return locked(dir, func() error {
		if err := raftdir.ReplaceFile(filepath.Join(dir, discardedFile), []byte("1\n")); err != nil {
			return err
		}
		return empty(dir)
	})
}

// Prepare checks that a directory is writable and not in use, and completes an interrupted Discard.
// It leaves a provisioned directory as it is.
func Prepare(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, discardedFile)); !errors.Is(err, fs.ErrNotExist) {
		return locked(dir, func() error {
			if err != nil {
				return err
			}
			return empty(dir)
		})
	}
	if _, err := ReadIdentity(dir); !errors.Is(err, ErrNotProvisioned) {
		return err
	}
	return locked(dir, func() error { return nil })
}

func locked(dir string, f func() error) error {
	lock, err := Acquire(dir, "a Skein worker without a node")
	if err != nil {
		return err
	}
	if err = f(); err != nil {
		err = fmt.Errorf("emptying %s: %w", dir, err)
	}
	return errors.Join(err, lock.Release())
}

// empty deletes discardedFile last.
func empty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if name := e.Name(); name != lockFile && name != "lost+found" && name != discardedFile {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err = d.Sync(); err == nil {
		// A mark that came back after a power cut would discard the next node.
		err = errors.Join(os.Remove(filepath.Join(dir, discardedFile)), d.Sync())
	}
	return errors.Join(err, d.Close())
}
