//go:build linux || darwin || freebsd

package reserve

import (
	"io/fs"
	"syscall"
)

// Space returns the bytes that an unprivileged process can use on the volume of path, and the
// volume's size.
func Space(path string) (free, size int64, err error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil {
		return 0, 0, err
	}
	return int64(st.Bavail) * int64(st.Bsize), int64(st.Blocks) * int64(st.Bsize), nil
}

// Allocated returns the space that a file takes, which is less than the size of a sparse one.
func Allocated(info fs.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return int64(st.Blocks) * 512
	}
	return info.Size()
}
