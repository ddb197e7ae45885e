package reserve

import (
	"os"

	"golang.org/x/sys/unix"
)

// fallocate allocates a range, which may lie beyond the end of the file.
func fallocate(f *os.File, offset, bytes int64) error {
	for {
		switch err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, offset, bytes); err {
		case nil:
			return nil
		case unix.EINTR:
		default:
			return &os.PathError{Op: "allocate", Path: f.Name(), Err: err}
		}
	}
}
