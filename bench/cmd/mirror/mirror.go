package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"time"
)

const (
	pace = 50 * time.Millisecond
	// markerTimeout bounds the wait for a marker.
	markerTimeout = 10 * time.Minute
)

// mirror is a running `skein mirror`, which also has the table marker. The lag of a marker runs
// from the start of its commit in PostgreSQL until a query in Skein returns it.
type mirror struct {
	*rig
	schema string // in Skein, and the mirror's name
	cmd    *exec.Cmd
	log    bytes.Buffer
	ended  chan struct{} // closed when the process has ended
	marked []time.Time   // when each marker was written
	lags   []time.Duration
	memory []float64 // samples of its anonymous memory, in MiB
}

// withMirror starts a mirror, calls use after its first copy, and kills it.
func (r *rig) withMirror(ctx context.Context, schema, tables string, use func(*mirror) error, flags ...string) error {
	m := &mirror{rig: r, schema: schema, ended: make(chan struct{})}
	m.cmd = exec.Command(r.binary, append([]string{
		"mirror", r.Postgres.URL, "--addr", r.Server.Address, "--name", schema, "--schema", schema, "--tables", "marker," + tables}, flags...)...)
	m.cmd.Stderr = &m.log
	if err := m.mark(ctx); err != nil {
		return err
	}
	if err := m.cmd.Start(); err != nil {
		return err
	}
	go func() { _ = m.cmd.Wait(); close(m.ended) }()
	defer func() { _ = m.cmd.Process.Kill(); <-m.ended }()
	err := m.until(ctx, func() (bool, error) { return m.observe(ctx) == nil, nil }) // It fails until the copy has installed the tables.
	if err != nil {
		return err
	}
	return use(m)
}

// until repeats a step, and samples the mirror's memory.
func (m *mirror) until(ctx context.Context, step func() (done bool, _ error)) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-m.ended:
			return fmt.Errorf("the mirror has ended:\n%s", &m.log)
		case <-time.After(pace):
		}
		memory, err := anonymousMiB(m.cmd.Process.Pid)
		if err != nil {
			return err
		}
		m.memory = append(m.memory, memory)
		if done, err := step(); done || err != nil {
			return err
		}
	}
}

// wait lets a time pass.
func (m *mirror) wait(ctx context.Context, d time.Duration) error {
	began := time.Now()
	return m.until(ctx, func() (bool, error) { return time.Since(began) >= d, nil })
}

func (m *mirror) mark(ctx context.Context) error {
	m.marked = append(m.marked, time.Now())
	return m.Exec(ctx, "UPDATE marker SET n = %d", len(m.marked))
}

// observe records the lags of the markers that have reached Skein.
func (m *mirror) observe(ctx context.Context) error {
	text, err := m.Ask(ctx, "SELECT n FROM "+m.schema+".marker")
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(text)
	for len(m.lags) < n {
		m.lags = append(m.lags, time.Since(m.marked[len(m.lags)]))
	}
	return err
}

// catchUp writes a marker, and waits for it.
func (m *mirror) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	if err := m.mark(ctx); err != nil {
		return err
	}
	return m.until(ctx, func() (bool, error) {
		err := m.observe(ctx)
		return len(m.lags) == len(m.marked), err
	})
}
