package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"skein/internal/testing/testtier"
)

// LastRelease is the commit of the release that upgrades to this build node by node.
const LastRelease = "0d0e464"

// Release05 is the commit of release 0.5, for the tests of what only that program does. A test that
// only needs the gates of version 6 closed saves its build by opening the data in e2e/testdata/released.
const Release05 = "15cc590"

// buildingRelease lets parallel tests share one build.
var buildingRelease sync.Mutex

// BuildRelease returns the program of a commit. It builds it once, and keeps it in the user's cache directory.
// A checkout without that commit cannot run the test.
func BuildRelease(t *testing.T, commit string) (program string) {
	t.Helper()
	buildingRelease.Lock()
	defer buildingRelease.Unlock()
	dir := scratch
	if cache, err := os.UserCacheDir(); err == nil && os.MkdirAll(filepath.Join(cache, "skein-releases"), 0o755) == nil {
		dir = filepath.Join(cache, "skein-releases")
	}
	program = filepath.Join(dir, "skein-"+commit+"-"+runtime.GOOS+"-"+runtime.GOARCH)
	if _, err := os.Stat(program); err == nil {
		return program
	}
	source := ReleasedSource(t, commit, ".")
	// Another process sees the program only when it is complete.
	partial, err := os.MkdirTemp(dir, "partial-")
	NoError(t, err)
	defer func() { NoError(t, os.RemoveAll(partial)) }()
	NoError(t, buildIn(source, "./cmd/skein", filepath.Join(partial, "skein"), ""))
	NoError(t, os.Rename(filepath.Join(partial, "skein"), program))
	return program
}

// ReleasedSource returns a copy of a folder of the repository, as it was at a commit.
func ReleasedSource(t *testing.T, commit, folder string) string {
	t.Helper()
	if exec.Command("git", "-C", Root, "cat-file", "-e", commit).Run() != nil {
		testtier.Unsupported(t, "this checkout lacks the released commit %s; fetch the full history", commit)
	}
	source := t.TempDir()
	archive := filepath.Join(source, "source.tar")
	mustRun(t, "git", "-C", Root, "archive", "-o", archive, commit, folder)
	mustRun(t, "tar", "-xf", archive, "-C", source)
	return filepath.Join(source, folder)
}

// Unpack returns a copy of a directory that a release has written. See e2e/testdata/released.
func Unpack(t *testing.T, commit, name string) string {
	t.Helper()
	dir := t.TempDir()
	mustRun(t, "tar", "-xzf", filepath.Join(Root, "e2e", "testdata", "released", commit+".tar.gz"), "-C", dir, name)
	return filepath.Join(dir, name)
}

func mustRun(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
}
