// Package detruntime runs a package's tests on a deterministic variant of Go's runtime.
//
// testing/synctest fakes the clock. The order of goroutines, select cases, timers and map
// entries stays random, and so does math/rand. Main links the tests again, with a few lines of
// the runtime replaced. Inside Bubble, all of these then depend only on the fake clock and on
// what the test has done. The installation of Go is not changed.
package detruntime

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"syscall"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"
)

// marker is set in the environment of the relinked tests.
const marker = "SKEIN_DETERMINISTIC_RUNTIME"

// Main is the TestMain of a package that uses Bubble. It relinks the package's tests, and
// runs them with the same arguments. With processes above 1, it runs so many at once, and Shard
// tells them apart.
func Main(m *testing.M, processes *int) {
	if os.Getenv(marker) != "" {
		os.Exit(m.Run())
	}
	flag.Parse()
	if err := relinkAndRun(*processes); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Shard returns the number of this process, from 0.
func Shard() (n int) {
	_, _ = fmt.Sscan(os.Getenv(marker), &n) // Main has written it
	return n
}

func relinkAndRun(processes int) error {
	dir, err := os.MkdirTemp("", "detruntime")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := build(dir)
	if err != nil {
		return err
	}
	// A process that spins cannot notice its own timeout.
	ctx := context.Background()
	if timeout := flag.Lookup("test.timeout").Value.(flag.Getter).Get().(time.Duration); timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	var started []*exec.Cmd
	var errs []error
	for shard := range max(processes, 1) {
		cmd := exec.CommandContext(ctx, binary, os.Args[1:]...)
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", marker, shard), "GOMAXPROCS=1", "GODEBUG=tracebacklabels=1")
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Start(); err != nil {
			errs = append(errs, err)
			break
		}
		started = append(started, cmd)
	}
	for _, cmd := range started {
		errs = append(errs, cmd.Wait())
	}
	return errors.Join(errs...)
}

// Bubble is synctest.Test with crypto/rand seeded too. The collector would reorder goroutines,
// so it runs only before f. No other test may run at the same time.
func Bubble(t *testing.T, seed uint64, f func(*testing.T)) {
	if os.Getenv(marker) == "" {
		t.Fatal("the package's TestMain must call detruntime.Main")
	}
	debug.SetGCPercent(-1)
	runtime.GC()
	cryptotest.SetGlobalRandom(t, seed)
	synctest.Test(t, f)
}
