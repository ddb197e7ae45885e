package disk

import (
	"io/fs"
	"path/filepath"
)

// UsedBytes returns the space that the files below dir take. It omits those that go away meanwhile.
func UsedBytes(dir string) (total int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			total += allocated(info)
		}
		return nil
	})
	return total
}
