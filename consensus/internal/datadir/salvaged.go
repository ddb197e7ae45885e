package datadir

import (
	"os"
	"path/filepath"

	"skein/consensus/internal/raftdir"
)

// salvagedFile is empty. It exists from a salvage until the meta group has suspended the sweep of the bucket.
const salvagedFile = "skein-salvaged"

// MarkSalvaged records a salvage in the folder that is about to replace a directory's content.
func MarkSalvaged(dir string) error {
	return raftdir.ReplaceFile(filepath.Join(dir, salvagedFile), nil)
}

// Salvaged reports whether a directory has that record.
func Salvaged(dir string) bool { return exists(filepath.Join(dir, salvagedFile)) }

// ForgetSalvage removes the record.
func ForgetSalvage(dir string) error { return os.Remove(filepath.Join(dir, salvagedFile)) }
