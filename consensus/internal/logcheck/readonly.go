package logcheck

import (
	"fmt"
	"io"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// tablesOnly is a file system in which Pebble finds its logs empty, and creates no lock file.
type tablesOnly struct {
	vfs.FS
	mu sync.Mutex
	// opened lists the paths that were opened. It tells which logs Pebble would replay, and which file has caused an error.
	opened []string
}

func (t *tablesOnly) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

func (t *tablesOnly) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	t.mu.Lock()
	t.opened = append(t.opened, path)
	t.mu.Unlock()
	if filepath.Ext(path) == ".log" {
		return vfs.NewMemFile(nil), nil
	}
	return t.FS.Open(path, options...)
}

// lastOpened returns dir if no file was opened.
func (t *tablesOnly) lastOpened(dir string) string {
	if len(t.opened) == 0 {
		return dir
	}
	return t.opened[len(t.opened)-1]
}

// readOnly returns options under which Pebble neither writes nor ends the process. It leaves the check of the tables to the
// caller, who can name the file.
func readOnly(files vfs.FS) *pebble.Options {
	return &pebble.Options{
		ReadOnly: true, FS: files, Logger: quiet{}, CacheSize: 1 << 20, DisableConsistencyCheck: true,
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
	}
}

type quiet struct{}

func (quiet) Infof(string, ...any)              {}
func (quiet) Errorf(string, ...any)             {}
func (quiet) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
