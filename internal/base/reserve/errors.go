package reserve

import (
	"errors"
	"fmt"
	"syscall"

	"skein/sqlstate"
)

// IsFull reports whether an operation has failed for lack of space.
func IsFull(err error) bool {
	return err != nil && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT))
}

// Shortage returns the error 53100 of a write that is refused because the volume of dir has
// fewer than need bytes free.
func (r *Reserve) Shortage(dir string, free, need int64) error {
	disk := "the disk"
	if r != nil {
		disk, dir = "the disk of "+r.owner, r.dir
	}
	return sqlstate.New(sqlstate.DiskFull, "%s is full: only %d MiB are free on the volume of %s, %d MiB must stay free",
		disk, free>>20, dir, (need-1)>>20+1).
		WithHint("Free space with DROP TABLE, TRUNCATE or VACUUM, delete other files on the volume, or enlarge it. " +
			"Writes then work again without a restart.")
}

// exhausted is the error of a node that has too little space even for SQL that frees some.
func (r *Reserve) exhausted() error {
	free, _, _ := r.volume.space(r.dir) // 0 if unknown
	return Exhausted(r.owner, r.dir, free, fmt.Errorf("the reserve has %d MiB left", r.held.Load()>>20))
}

// Exhausted returns the error 53100 of a node that cannot write at all.
func Exhausted(owner, dir string, free int64, cause error) error {
	return sqlstate.New(sqlstate.DiskFull, "the disk of %s is full: only %d MiB are free on the volume of %s: %w", owner, free>>20, dir, cause).
		WithHint("Free at least %d MiB: delete other files on the volume, or enlarge it. Delete nothing in the data directory.", DefaultBytes>>20)
}
