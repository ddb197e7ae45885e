package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gofrs/flock"

	"skein/internal/base/reserve"
)

const lockFile = "LOCK.skein"

// Lock is an exclusive lock on a directory. The lock file names the holder, for the
// error that a second process gets. The name left by a dead process is harmless.
type Lock struct {
	file *flock.Flock
}

// create makes a directory that only its owner can enter, because it will hold rows and password hashes. It also
// restricts an existing empty directory. A directory with content keeps its mode.
func create(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() != "lost+found" }) {
		return err
	}
	err = os.Chmod(dir, 0o700)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
		return nil // A volume may belong to another user, or have no modes.
	}
	return err
}

// Acquire locks dir in the name of holder, and creates it if needed. The error wraps
// ErrDirectoryInUse if the directory is already locked.
func Acquire(dir, holder string) (*Lock, error) {
	if err := create(dir); err != nil {
		return nil, fmt.Errorf("creating directory %s: %w", dir, err)
	}
	path := filepath.Join(dir, lockFile)
	file := flock.New(path)
	locked, err := file.TryLock()
	if err != nil {
		return nil, fmt.Errorf("locking directory %s: %w", dir, err)
	}
	if !locked {
		return nil, inUse(dir)
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown host"
	}
	text := fmt.Sprintf("%s, process %d on %s\n", holder, os.Getpid(), host)
	// The holder's name is used only in an error message, so a full disk is not an error here.
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil && !reserve.IsFull(err) {
		return nil, fmt.Errorf("writing lock file %s: %w", path, joinUnlock(err, file))
	}
	return &Lock{file: file}, nil
}

// Share locks dir for reading, and leaves the holder's name in the lock file as it is.
// Errors are those of Acquire.
func Share(dir string) (*Lock, error) {
	file := flock.New(filepath.Join(dir, lockFile))
	locked, err := file.TryRLock()
	if err != nil {
		return nil, fmt.Errorf("locking directory %s: %w", dir, err)
	}
	if !locked {
		return nil, inUse(dir)
	}
	return &Lock{file: file}, nil
}

// ShareExisting is Share, but fails with fs.ErrNotExist instead of creating the lock file.
func ShareExisting(dir string) (*Lock, error) {
	if _, err := os.Stat(filepath.Join(dir, lockFile)); err != nil {
		return nil, err
	}
	return Share(dir)
}

func inUse(dir string) error {
	by := "an unknown holder"
	if text, err := os.ReadFile(filepath.Join(dir, lockFile)); err == nil && len(text) > 0 {
		by = strings.TrimSpace(string(text))
	}
	return fmt.Errorf("%w: %s is held by %s", ErrDirectoryInUse, dir, by)
}

func joinUnlock(err error, file *flock.Flock) error {
	if unlockErr := file.Unlock(); unlockErr != nil {
		return fmt.Errorf("%w (and unlocking: %v)", err, unlockErr)
	}
	return err
}

// Release unlocks the directory. The lock file stays, because removing it would race
// with a process that has just opened it.
func (l *Lock) Release() error {
	if err := l.file.Unlock(); err != nil {
		return fmt.Errorf("unlocking %s: %w", l.file.Path(), err)
	}
	return nil
}
