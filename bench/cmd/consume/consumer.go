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

// whileConsuming runs a function beside `skein consume`, and returns the consumer's peak memory in MiB.
// The function's context ends if the consumer does.
func (r *rig) whileConsuming(ctx context.Context, s *server, topic string, f func(context.Context) error) (float64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, r.skein, "consume", "--addr", s.Address, "--brokers", r.broker.Address, "--topic", topic, "--table", "events")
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
