// Package harness runs the skein binary for end-to-end tests, as one process or as a cluster
// on the loopback interface. It also has the clients and the wait helpers of those tests.
//
// A test's end kills its processes, and prints their logs if the test has failed.
// A violated invariant in any of those logs fails the test.
package harness

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"

	"skein/internal/testing/testtier"
)

// Binary is the program under test. Main builds it, unless E2E_BINARY gives the absolute path of a build.
var Binary string

// Main runs the tests of a package, and returns the exit code. If smoke tests are named, -short without
// -run runs only those.
func Main(m *testing.M, smokeTests ...string) int {
	testtier.SetParallel(runtime.GOMAXPROCS(0) + 1) // The tests wait half of the time.
	testtier.LimitShortRun(smokeTests)
	var err error
	if scratch, err = os.MkdirTemp("", "skein-test-"); err == nil {
		defer func() { _ = os.RemoveAll(scratch) }()
		if Binary = os.Getenv("E2E_BINARY"); Binary == "" {
			Binary = filepath.Join(scratch, "skein")
			err = Build(Binary, "")
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// scratch is the directory of the programs that the tests build.
var scratch string

// Build builds the program, with further flags for the linker.
func Build(program, linkerFlags string) error {
	return buildIn(Root, "./cmd/skein", program, linkerFlags)
}

func buildIn(source, pkg, program, linkerFlags string, flags ...string) error {
	args := append([]string{"build", "-tags=" + buildTags(), "-ldflags=-w " + linkerFlags, "-o", program}, flags...)
	build := exec.Command("go", append(args, pkg)...)
	build.Dir = source
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building skein: %w\n%s", err, out)
	}
	return nil
}

// Root is the directory of the module skein. It is found before a test changes its directory.
var Root = func() string {
	dir, _ := os.Getwd() // Without it, the build reports that it finds no sources.
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "skein")); err == nil {
			break
		}
	}
	return dir
}()

// TrackSources lists the source directories of the binary, which the tests do not import. The go
// command records the listing, and so discards cached test results when a file in them changes.
var TrackSources = sync.OnceFunc(func() {
	_ = filepath.WalkDir(Root, func(path string, entry fs.DirEntry, err error) error { // skips what it cannot read
		name, _ := filepath.Rel(Root, path)
		if err == nil && entry.IsDir() && path != Root && (name[0] == '.' || slices.Contains([]string{"bench", "bin", "clients", "dist", "docs", "examples"}, name)) {
			return fs.SkipDir
		}
		return nil
	})
})
