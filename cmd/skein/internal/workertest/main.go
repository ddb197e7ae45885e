// Command workertest is skein worker with a clock or a disk that an end-to-end test controls.
//
//	workertest clock FILE FLAGS...   the wall clock is ahead by the nanoseconds in FILE
//	workertest disk FILE FLAGS...    the disk has 100 GiB, and the free bytes in FILE
//
// FILE is a shared integer; see package sharedint.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"skein/cmd/skein/internal/app"
	"skein/internal/cli/config"
	"skein/internal/testing/sharedint"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil && ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, "skein:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) < 2 || args[0] != "clock" && args[0] != "disk" {
		return errors.New("usage: workertest clock|disk FILE FLAGS")
	}
	shared, err := sharedint.Open(args[1])
	if err != nil {
		return err
	}
	flags := pflag.NewFlagSet("workertest", pflag.ContinueOnError)
	config.WorkerFlags(flags)
	if err := flags.Parse(args[2:]); err != nil {
		return err
	}
	c, _, err := config.LoadWorker(flags, os.Environ())
	if err != nil {
		return err
	}
	if args[0] == "clock" {
		c.Wall = func() time.Time { return time.Now().Add(time.Duration(shared.Load())) }
	} else {
		c.Volume = func() (int64, int64) { return shared.Load(), 100 << 30 }
	}
	slog.SetDefault(c.NewLogger(os.Stderr))
	return app.RunWorker(ctx, c, "devel", slog.Default(), func(app.Endpoints) {})
}
