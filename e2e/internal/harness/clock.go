package harness

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/internal/testing/sharedint"
	"skein/internal/testing/shiftedclock"
	"skein/internal/testing/testtier"
)

// Clock is the wall clock of a machine. The processes that run Program have it.
type Clock struct {
	Program string
	shift   *atomic.Int64
}

// NewClock returns a clock that is right. Its Program is the release with a commit, or today's source for "".
func NewClock(t *testing.T, commit string) *Clock {
	t.Helper()
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		testtier.Unsupported(t, "only on Linux with amd64 can a process have its own clock")
	}
	dir := t.TempDir()
	shift, path, err := sharedint.Create(dir)
	NoError(t, err)
	c := &Clock{Program: filepath.Join(dir, "skein"), shift: shift}
	script := fmt.Sprintf("#!/bin/sh\nexport %s='%s'\nexec '%s' \"$@\"\n", shiftedclock.Variable, path, buildShifted(t, commit))
	// A process that another test forks meanwhile would inherit the open file, which could then not be run.
	write := exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, c.Program, script)
	NoError(t, write.Run())
	return c
}

// Set steps the clock to an offset from the true time.
func (c *Clock) Set(offset time.Duration) { c.shift.Store(int64(offset)) }

// Stop lets the clock stand at the true time, until Set.
func (c *Clock) Stop() { c.shift.Store(time.Now().UnixNano()) }

var shiftedPrograms struct {
	sync.Mutex
	byCommit map[string]string
}

// buildShifted builds skein with package shiftedclock, once for each commit.
func buildShifted(t *testing.T, commit string) (program string) {
	shiftedPrograms.Lock()
	defer shiftedPrograms.Unlock()
	if program, built := shiftedPrograms.byCommit[commit]; built {
		return program
	}
	const pkg = "internal/testing/shiftedclock"
	source := Root
	if commit != "" {
		source = ReleasedSource(t, commit, ".")
		NoError(t, os.RemoveAll(filepath.Join(source, pkg)))
		NoError(t, os.CopyFS(filepath.Join(source, pkg), os.DirFS(filepath.Join(Root, pkg))))
	}
	dir := t.TempDir()
	importer, overlay := filepath.Join(dir, "clock.go"), filepath.Join(dir, "overlay.json")
	NoError(t, os.WriteFile(importer, []byte("package main\n\nimport _ \"skein/"+pkg+"\"\n"), 0o600))
	files, err := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(source, "cmd", "skein", "shiftedclock.go"): importer}})
	NoError(t, err)
	NoError(t, os.WriteFile(overlay, files, 0o600))
	program = filepath.Join(scratch, "skein-shifted"+commit)
	NoError(t, buildIn(source, "./cmd/skein", program, "-checklinkname=0", "-overlay="+overlay))
	if shiftedPrograms.byCommit == nil {
		shiftedPrograms.byCommit = map[string]string{}
	}
	shiftedPrograms.byCommit[commit] = program
	return program
}
