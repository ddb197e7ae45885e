package bucket

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// readFileAt fills p from a file. It runs for each range of a scan, and os.Open would double the system calls.
func readFileAt(path string, p []byte, offset int64) error {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	n, err := unix.Pread(fd, p, offset)
	_ = unix.Close(fd) // Nothing was written.
	if err == nil && n < len(p) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// writeFileAt writes p into a file, which it creates with its folder if need be.
func writeFileAt(path string, p []byte, offset int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if os.IsNotExist(err) && os.MkdirAll(filepath.Dir(path), 0o700) == nil {
		f, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt(p, offset)
	return errors.Join(err, f.Close())
}

// writtenPages returns the pages of an extent's file that are not holes. A file system without holes reports too many, whose
// checksums then fail.
func writtenPages(path string) (pages pageSet) {
	f, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }() // Nothing was written.
	for end := int64(0); ; {
		start, err := f.Seek(end, unix.SEEK_DATA)
		if err != nil || start >= extentBytes {
			return pages
		}
		end, err = f.Seek(start, unix.SEEK_HOLE)
		if err != nil || end <= start {
			return pages
		}
		pages |= pagesOf(start, min(end, extentBytes)-start)
	}
}
