// Package program starts and ends the benchmarks' commands.
package program

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// Main runs a command with its arguments and ends the process, with code 1 after an
// error. The first SIGINT or SIGTERM ends the command's context, so that it can stop
// the processes that it started.
//
// Those processes inherit a variable that turns the query cache off, because a benchmark repeats its queries.
// An older build ignores the variable, but would refuse a flag.
func Main(name string, run func(ctx context.Context, args []string) error) {
	MainWithQueryCache(name, func(ctx context.Context, args []string) error {
		if err := os.Setenv("SKEIN_QUERY_CACHE", "0"); err != nil {
			return err
		}
		fmt.Fprintln(os.Stderr, "Skein runs with its query cache off (query_cache = 0).")
		return run(ctx, args)
	})
}

// MainWithQueryCache is Main for a command that measures or tests the query cache.
func MainWithQueryCache(name string, run func(ctx context.Context, args []string) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}
