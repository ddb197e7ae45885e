package raftdir

import (
	"errors"
	"fmt"
)

// ErrDamaged says that a file of a data directory has lost something that was synced. The node may lack votes and writes
// that it has acknowledged.
var ErrDamaged = errors.New("the data directory is damaged")

// Damage names a damaged file or folder. It wraps ErrDamaged.
type Damage struct {
	Path  string
	Cause error
}

// Damaged returns the Damage of a path with a formatted cause.
func Damaged(path, format string, args ...any) *Damage {
	return &Damage{path, fmt.Errorf(format, args...)}
}

func (d *Damage) Error() string   { return fmt.Sprintf("%s is damaged: %.400v", d.Path, d.Cause) }
func (d *Damage) Unwrap() []error { return []error{ErrDamaged, d.Cause} }
