package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/spf13/pflag"

	"skein/e2e/internal/harness"
	"skein/internal/app/server/app"
	"skein/internal/app/server/config"
)

// turnedWorker as its first argument makes the test binary a worker whose wall
// clock is ahead of the system's by what a clockHand says: a second argument names
// its file, others are those of skein worker.
const turnedWorker = "turned-worker"

// clockHand is how far clocks of other processes are ahead, in memory that is
// shared by way of a file.
type clockHand struct {
	path  string
	ahead *atomic.Int64 // nanoseconds
}

func newClockHand(t *testing.T) *clockHand {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ahead")
	if err := os.WriteFile(path, make([]byte, 8), 0o600); err != nil {
		t.Fatal(err)
	}
	hand, err := openClockHand(path)
	if err != nil {
		t.Fatal(err)
	}
	return hand
}

func openClockHand(path string) (*clockHand, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // the mapping stays
	memory, err := syscall.Mmap(int(f.Fd()), 0, 8, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("mapping %s: %w", path, err)
	}
	return &clockHand{path, (*atomic.Int64)(unsafe.Pointer(&memory[0]))}, nil
}

func (h *clockHand) turn(ahead time.Duration) { h.ahead.Store(int64(ahead)) }

func (h *clockHand) now() time.Time { return time.Now().Add(time.Duration(h.ahead.Load())) }

func turnClock(c *config.Worker, hand *clockHand) { c.Wall = hand.now }

// runSteeredWorker is skein worker with a part of its environment that a test steers by a hand.
func runSteeredWorker(hand string, args []string, steer func(*config.Worker, *clockHand)) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	err := func() error {
		clock, err := openClockHand(hand)
		if err != nil {
			return err
		}
		flags := pflag.NewFlagSet(turnedWorker, pflag.ContinueOnError)
		config.WorkerFlags(flags)
		if err := flags.Parse(args); err != nil {
			return err
		}
		c, _, err := config.LoadWorker(flags, os.Environ())
		if err != nil {
			return err
		}
		steer(&c, clock)
		slog.SetDefault(c.NewLogger(os.Stderr))
		return app.RunWorker(ctx, c, "devel", slog.Default(), func(app.Endpoints) {})
	}()
	if err != nil && ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, "skein:", err)
		return harness.ExitFailure
	}
	return 0
}
