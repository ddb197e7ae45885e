//go:build !(linux || darwin || freebsd)

package reserve

import (
	"io/fs"
	"math"
)

// Space is unknown here: all space counts as free, and the size is 0.
func Space(string) (free, size int64, err error) { return math.MaxInt64, 0, nil }

// Allocated returns the space that a file takes.
func Allocated(info fs.FileInfo) int64 { return info.Size() }
