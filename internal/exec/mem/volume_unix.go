//go:build linux || darwin || freebsd

package mem

import "syscall"

// volumeOf measures the volume of a directory.
func volumeOf(dir string) (volume, error) {
	var st syscall.Statfs_t
	err := syscall.Statfs(dir, &st)
	return volume{free: int64(st.Bavail) * int64(st.Bsize), size: int64(st.Blocks) * int64(st.Bsize)}, err
}
