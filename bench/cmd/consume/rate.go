package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

const (
	timeGoal   = 1.428 // as a ratio to skein load, which is 0.7 of its rate
	memoryGoal = 1.25  // with four times the records
)

// runs has a figure for each run of a command.
type runs struct{ seconds, peakMiB []float64 }

// measureRate alternates `skein load` and `skein consume`, and returns the consumer's records a second.
func (r *rig) measureRate(ctx context.Context) (float64, error) {
	file := filepath.Join(r.dir, "events.jsonl")
	if err := errors.Join(writeEvents(file, r.rows, r.partitions), r.createTopic(ctx, "small", r.rows/4), r.createTopic(ctx, "large", r.rows)); err != nil {
		return 0, err
	}
	var load, small, large runs
	round := []func(*server) error{
		func(s *server) error { return r.consumeBacklog(ctx, s, "small", r.rows/4, &small) },
		func(s *server) error { return r.loadFile(ctx, s, file, &load) },
		func(s *server) error { return r.consumeBacklog(ctx, s, "large", r.rows, &large) },
	}
	for _, measure := range slices.Repeat(round, r.rounds) {
		if err := r.withServer(ctx, measure); err != nil {
			return 0, err
		}
	}
	loadRate, rate := float64(r.rows)/median(load.seconds), float64(r.rows)/median(large.seconds)
	r.figures.Add(loadRate, "skein load, rows/s")
	r.figures.Add(rate, "skein consume, records/s")
	r.figures.Add(rate/loadRate, "rate, as a ratio to skein load")
	r.figures.AddWithGoal(loadRate/rate, timeGoal, "time, as a ratio to skein load")
	r.figures.Add(median(small.peakMiB), "peak memory with %d records, MiB", r.rows/4)
	r.figures.Add(median(large.peakMiB), "peak memory with %d records, MiB", r.rows)
	r.figures.AddWithGoal(median(large.peakMiB)/median(small.peakMiB), memoryGoal, "ratio of those peaks")
	return rate, nil
}

func (r *rig) loadFile(ctx context.Context, s *server, file string, into *runs) error {
	began := time.Now()
	if out, err := exec.CommandContext(ctx, r.skein, "load", file, "--table", "events", "--addr", s.Address).CombinedOutput(); err != nil {
		return fmt.Errorf("skein load: %w\n%s", err, out)
	}
	into.seconds = append(into.seconds, time.Since(began).Seconds())
	return s.verify(ctx, r.rows)
}

// consumeBacklog times a consumer from its start until a query sees all records of a topic.
func (r *rig) consumeBacklog(ctx context.Context, s *server, topic string, rows int, into *runs) error {
	began := time.Now()
	peak, err := r.whileConsuming(ctx, s, topic, func(ctx context.Context) error {
		err := s.await(ctx, "SELECT count(*) FROM events", func(n int) bool { return n >= rows })
		into.seconds = append(into.seconds, time.Since(began).Seconds())
		return err
	})
	if err != nil {
		return err
	}
	into.peakMiB = append(into.peakMiB, peak)
	return s.verify(ctx, rows)
}

func median(values []float64) float64 { return percentile(values, 50) }

func percentile(values []float64, percent int) float64 {
	return slices.Sorted(slices.Values(values))[len(values)*percent/100]
}
