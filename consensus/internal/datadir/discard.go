package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skein/consensus/internal/raftdir"
	"skein/internal/base/reserve"
)

// discardedFile says that the node's files in the directory are to be deleted.
const discardedFile = "skein-discarded"

// recoveryFile is the journal of package recovery.
const recoveryFile = "skein-recovery.json"

// BucketCache is the folder with the disk cache of cold rows. Nothing is lost if it is deleted while the worker is stopped.
const BucketCache = "bucket-cache"

// nodeFiles are the entries that a worker creates in its directory.
var nodeFiles = []string{IdentityFile, startedFile, versionFile, recoveryFile, salvagedFile, reserve.FileName, "store", "raft", "spill", BucketCache}

// Discard empties the directory of a removed node. After a crash, Prepare completes the work. Discard fails with
// ErrForeignDirectory if the directory belongs to another node, or holds files that no worker created.
func Discard(dir string, removed Identity) error {
	return locked(dir, func() error {
		if err := checkOwner(dir, removed); err != nil {
			return err
		}
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if isKept(e.Name(), KeptDamaged, KeptSalvaged) {
				continue
			}
			if name := strings.TrimSuffix(e.Name(), ".tmp"); !slices.Contains(nodeFiles, name) && name != lockFile && name != "lost+found" && name != discardedFile {
				return fmt.Errorf("%w: it holds %q, which no worker created; move it elsewhere", ErrForeignDirectory, e.Name())
			}
		}
		if err := raftdir.ReplaceFile(filepath.Join(dir, discardedFile), []byte("1\n")); err != nil {
			return err
		}
		return empty(dir)
	})
}

func checkOwner(dir string, owner Identity) error {
	id, err := readIdentity(dir)
	if err == nil && (!id.same(owner) || id.Incarnation != owner.Incarnation) {
		err = fmt.Errorf("%w: it belongs to %s now", ErrForeignDirectory, id)
	}
	return err
}

// Prepare checks that a directory is writable and not in use, and completes an interrupted Discard or Replace.
// It leaves a provisioned directory as it is.
func Prepare(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, discardedFile)); !errors.Is(err, fs.ErrNotExist) {
		return locked(dir, func() error {
			if _, err := os.Stat(filepath.Join(dir, discardedFile)); err != nil { // Another process may have been first.
				return err
			}
			return empty(dir)
		})
	}
	if Replacing(dir) {
		return locked(dir, func() error { return FinishReplace(dir) })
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

// empty deletes the node's files. It deletes discardedFile last, so that a crash leaves the work marked as unfinished.
func empty(dir string) error {
	for _, name := range nodeFiles {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.RemoveAll(path), os.RemoveAll(path+".tmp")); err != nil {
			return err
		}
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err = d.Sync(); err == nil {
		// Sync again: a marker that reappeared after a power failure would discard the next node's data.
		err = errors.Join(os.Remove(filepath.Join(dir, discardedFile)), d.Sync())
	}
	return errors.Join(err, d.Close())
}
