package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"

	"skein/internal/base/reserve"
	"skein/sqlstate"
)

// lockName is the lock file of a store's directory.
const lockName = "LOCK"

// Lock takes the exclusive lock on a store's directory. It creates the directory if
// needed.
func Lock(dir string) (*flock.Flock, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, lockName)
	lock := flock.New(path, flock.SetFlag(os.O_CREATE|os.O_RDWR))
	held, err := lock.TryLock()
	if err != nil {
		return nil, err
	}
	if !held {
		return nil, inUse(dir)
	}
	// The holder's name is only for error messages, so a full disk must not fail the lock.
	if err := os.WriteFile(path, fmt.Appendf(nil, "process %d\n", os.Getpid()), 0o644); err != nil && !reserve.IsFull(err) {
		return nil, errors.Join(err, lock.Unlock())
	}
	return lock, nil
}

// LockShared takes a shared lock and writes nothing. It returns nil if the store has
// no lock file.
func LockShared(dir string) (*flock.Flock, error) {
	lock := flock.New(filepath.Join(dir, lockName), flock.SetFlag(os.O_RDONLY))
	held, err := lock.TryRLock()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !held:
		return nil, inUse(dir)
	}
	return lock, nil
}

func inUse(dir string) error {
	holder := "another process"
	if b, err := os.ReadFile(filepath.Join(dir, lockName)); err == nil && len(b) > 0 {
		holder = strings.TrimSpace(string(b))
	}
	return sqlstate.New(sqlstate.ObjectInUse, "the store in %s is in use by %s", dir, holder).
		WithHint("Stop the node that uses the directory.")
}
