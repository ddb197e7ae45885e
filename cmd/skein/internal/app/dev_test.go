package app

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"

	"github.com/spf13/pflag"

	"skein/internal/cli/config"
)

func TestDevTriesAnotherRaftPort(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free := freeAddress
	t.Cleanup(func() { freeAddress, _ = free, taken.Close() })
	ready := errors.New("ready")
	for collisions, want := range map[int]error{1: ready, portAttempts: syscall.EADDRINUSE} {
		freeAddress = func() (string, error) {
			if collisions--; collisions >= 0 {
				return taken.Addr().String(), nil
			}
			return free()
		}
		flags := pflag.NewFlagSet("dev", pflag.ContinueOnError)
		config.DevFlags(flags, t.TempDir())
		if err := flags.Parse([]string{"--flight", "127.0.0.1:0", "--http", "127.0.0.1:0"}); err != nil {
			t.Fatal(err)
		}
		c, _, err := config.LoadDev(flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		err = RunDev(t.Context(), c, "test", slog.New(slog.DiscardHandler), func(context.Context, Endpoints) error { return ready })
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
