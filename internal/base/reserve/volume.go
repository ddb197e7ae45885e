package reserve

import (
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"syscall"
)

// system is the operating system's file system.
type system struct{}

func (system) space(dir string) (free, size int64, err error) { return Space(dir) }

func (system) extend(f *os.File, from, to int64) error {
	err := fallocate(f, from, to-from)
	if err == nil {
		return f.Truncate(to)
	}
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	// A file system that compresses would store no zeros.
	if _, err := io.CopyN(io.NewOffsetWriter(f, from), rand.NewChaCha8([32]byte{}), to-from); err != nil {
		return errors.Join(err, f.Truncate(from))
	}
	return f.Sync()
}

// Allocate gives a range of a file its blocks, so that writes to it do not fail for lack of
// space. The file's size and content stay. Where the file system cannot do that, Allocate only
// checks that the bytes are free.
func Allocate(f *os.File, offset, bytes int64) error {
	err := fallocate(f, offset, bytes)
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if free, _, err := Space(f.Name()); err == nil && free < bytes {
		return &os.PathError{Op: "allocate", Path: f.Name(), Err: syscall.ENOSPC}
	}
	return nil
}
