package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"skein/bench/internal/figures"
	"skein/bench/internal/skeinproc"
	"skein/internal/testing/compare"
)

// server is a `skein dev` with the tables products and stores.
type server struct {
	process *skeinproc.Process
	client  *skeinproc.Client
}

// onServer gives a part a new server.
func onServer(measure func(context.Context, server, options, *figures.List) error) part {
	return func(ctx context.Context, o options, out *figures.List) (err error) {
		scratch, err := os.MkdirTemp("", "skein-views-")
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
		var s server
		if s.process, err = skeinproc.Start(ctx, o.binary, scratch, "--log-level", "error"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.process.Stop()) }()
		if s.client, err = skeinproc.Dial(s.process.Address); err != nil {
			return err
		}
		defer s.client.Close()
		if err := s.exec(ctx, dimensions...); err != nil {
			return err
		}
		return measure(ctx, s, o, out)
	}
}

func (s server) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := s.client.Exec(ctx, statement); err != nil {
			return fmt.Errorf("%.80s: %w", statement, err)
		}
	}
	return nil
}

// same fails unless two queries have the same rows.
func (s server) same(ctx context.Context, query, reference string) error {
	got, _, err := s.client.Query(ctx, query)
	want, _, failed := s.client.Query(ctx, reference)
	if err := errors.Join(err, failed); err != nil {
		return err
	}
	if difference := compare.Difference(got, want, nil); difference != "" {
		return fmt.Errorf("%s: %s", query, difference)
	}
	return nil
}
