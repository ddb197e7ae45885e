//go:build !(linux || darwin || freebsd)

package disk

import (
	"io/fs"
	"math"
)

// Space cannot be measured on this platform, so only Badger's writes detect a full disk.
func Space(string) (free uint64, total int64, err error) { return math.MaxUint64, 0, nil }

// VolumeBytes is the size of dir's volume, 0 where that is unknown, as here.
func VolumeBytes(string) int64 { return 0 }

func allocated(info fs.FileInfo) int64 { return info.Size() }
