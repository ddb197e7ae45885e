package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"skein/bench/internal/duck"
	"skein/bench/internal/skeinproc"
	"skein/internal/base/threshold"
	"skein/internal/testing/compare"
	"skein/internal/testing/sqldiff"
)

// setup describes the two engines.
type setup struct {
	binary    string
	budget    string // of a query's memory, "" for the default
	workers   int    // 0 for skein dev
	smallest  bool
	ownOracle bool
}

// run starts the engines, compares them and stops them.
func (s setup) run(ctx context.Context, o sqldiff.Options, w io.Writer) (_ *sqldiff.Summary, err error) {
	dir, err := os.MkdirTemp("", "skein-sqldiff-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	session, stop, err := s.start(ctx, filepath.Join(dir, "skein"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	pair := sqldiff.Pair{Skein: session, SmallMemory: s.budget != ""}
	var stopOracle func() error
	if s.ownOracle {
		pair.Oracle, stopOracle, err = setup{binary: s.binary}.start(ctx, filepath.Join(dir, "oracle"))
	} else {
		var db *duck.DB
		db, err = duck.Open("")
		pair.Oracle, pair.Dialect, stopOracle = duckEngine{db}, sqldiff.Duck, db.Close
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stopOracle()) }()
	return sqldiff.Run(ctx, pair, o, w)
}

// start runs Skein and opens a session.
func (s setup) start(ctx context.Context, data string) (_ *sqldiff.Session, stop func() error, err error) {
	var flags []string
	if s.budget != "" {
		flags = []string{"--query-memory", s.budget}
	}
	// The processes inherit this environment.
	if err := os.Setenv(threshold.Variable, map[bool]string{true: "smallest"}[s.smallest]); err != nil {
		return nil, nil, err
	}
	var address string
	var stopServer func() error
	if s.workers > 0 {
		cluster, err := skeinproc.StartCluster(ctx, s.binary, data, s.workers, flags...)
		if err != nil {
			return nil, nil, err
		}
		address, stopServer = cluster.Address, cluster.Stop
	} else {
		server, err := skeinproc.Start(ctx, s.binary, data, flags...)
		if err != nil {
			return nil, nil, err
		}
		address, stopServer = server.Address, server.Stop
	}
	session, err := sqldiff.Dial(ctx, address)
	if err != nil {
		return nil, nil, errors.Join(err, stopServer())
	}
	return session, func() error { return errors.Join(session.Close(), stopServer()) }, nil
}

type duckEngine struct{ *duck.DB }

func (e duckEngine) Query(ctx context.Context, sql string) (compare.Rows, error) {
	rows, _, err := e.DB.Query(ctx, sql)
	return rows, err
}
