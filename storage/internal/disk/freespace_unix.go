//go:build linux || darwin || freebsd

package disk

import (
	"io/fs"
	"syscall"
)

// FreeBytes returns the space on dir's volume that an unprivileged process can use.
func FreeBytes(dir string) (uint64, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return 0, err
	}
	return uint64(st.Bavail) * uint64(st.Bsize), nil
}

// VolumeBytes is the size of dir's volume, 0 where that is unknown.
func VolumeBytes(dir string) int64 {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return 0
	}
	return int64(st.Blocks) * int64(st.Bsize)
}

// allocated returns the space that a file takes, which is less than the size of a sparse one.
func allocated(info fs.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return int64(st.Blocks) * 512
	}
	return info.Size()
}
