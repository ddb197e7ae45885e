package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"syscall"

	"skein/bench/internal/skeinproc"
)

// consumer returns the command that consumes a topic into the table of events.
func (r *rig) consumer(ctx context.Context, s *server, topic string, flags ...string) *exec.Cmd {
	arguments := []string{"consume", "--addr", s.Address, "--brokers", r.broker.Address, "--topic", topic, "--table", "events"}
	return exec.CommandContext(ctx, r.skein, append(arguments, flags...)...)
}

// whileConsuming runs a function beside `skein consume`, and returns the consumer's peak memory in MiB.
// The function's context ends if the consumer does.
func (r *rig) whileConsuming(ctx context.Context, s *server, topic string, f func(context.Context) error, flags ...string) (float64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var log bytes.Buffer
	cmd := r.consumer(ctx, s, topic, flags...)
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	exited := make(chan error, 1)
	go func() {
		exited <- cmd.Wait()
		cancel()
	}()
	err := f(ctx)
	peak := skeinproc.PeakMemoryOf(cmd.Process.Pid)
	if err = errors.Join(err, cmd.Process.Signal(syscall.SIGTERM), <-exited); err != nil {
		return 0, fmt.Errorf("%w\nthe log of skein consume:\n%s", err, &log)
	}
	return float64(peak) / (1 << 20), nil
}
