//go:build assertions && unix

package main

import (
	"fmt"
	"os"
	"os/signal"
	"runtime/coverage"
	"syscall"
)

// A program that is built with -cover saves its counters when it exits, but the end-to-end tests kill their processes.
// They send SIGUSR2 first, on which the process saves the counters and kills itself.
func init() {
	dir := os.Getenv("GOCOVERDIR")
	if dir == "" {
		return
	}
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGUSR2)
	go func() { // It ends with the process.
		<-asked
		if err := coverage.WriteCountersDir(dir); err != nil {
			fmt.Fprintln(os.Stderr, "skein: saving the coverage counters:", err)
		}
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // A process may always signal itself.
	}()
}
