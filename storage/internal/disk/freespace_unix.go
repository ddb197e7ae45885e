//go:build linux || darwin || freebsd

package disk

import (
	"io/fs"
	"syscall"
)

// Space returns the bytes on dir's volume that an unprivileged process can use, and those
// plus the used ones.
func Space(dir string) (free uint64, total int64, err error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return 0, 0, err
	}
	free = uint64(st.Bavail) * uint64(st.Bsize)
	return free, int64(free) + int64(st.Blocks-st.Bfree)*int64(st.Bsize), nil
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
