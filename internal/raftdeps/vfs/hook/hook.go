// Package hook lets Skein intercept the file writes of Pebble, dragonboat and Badger, so that a full disk does not end
// the process. Skein sets the variables during initialization.
package hook

import "os"

// Write runs attempt, which adds about so many bytes to the file at path. It may call attempt
// again after a failure for lack of space.
var Write = func(path string, bytes int64, attempt func() error) error {
	return attempt()
}

// Freed is called after the file at path was deleted.
var Freed = func(path string) {}

// Map opens a file and passes it to use, which maps it into memory and owns it unless it fails.
// An empty file is about to grow to size bytes.
var Map = func(path string, flag int, size int64, use func(*os.File) error) error {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return err
	}
	if err = use(f); err != nil {
		_ = f.Close() // nothing was written
	}
	return err
}
