package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"

	"skein/bench/internal/skeinproc"
)

// tabletRows is the number of rows in each of the two tablets of the table accounts.
const tabletRows = 10_000

// server is a running build with the benchmark's tables and clients.
type server struct {
	clients []*client
	halt    func() error
}

// startServer runs `skein dev` for one worker, and otherwise a cluster with a replica on each worker.
func startServer(ctx context.Context, o *options, binary string, workers int) (_ *server, err error) {
	data, err := os.MkdirTemp(o.scratch, "data-")
	if err != nil {
		return nil, err
	}
	s, address := &server{}, ""
	if workers == 1 {
		process, err := skeinproc.Start(ctx, binary, data, "--log-level", "warn")
		if err != nil {
			return nil, err
		}
		s.halt, address = process.Stop, process.Address
	} else {
		cluster, err := skeinproc.StartCluster(ctx, binary, data, workers)
		if err != nil {
			return nil, err
		}
		s.halt, address = cluster.Stop, cluster.Address
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.stop())
		}
	}()
	for id := range o.clients {
		conn, err := skeinproc.DialSession(ctx, address)
		if err != nil {
			return nil, err
		}
		s.clients = append(s.clients, &client{Client: conn, id: id, of: o.clients, random: rand.New(rand.NewPCG(1, uint64(id)))})
	}
	for _, statement := range []string{
		fmt.Sprintf("CREATE TABLE accounts (k BIGINT PRIMARY KEY, v BIGINT) PARTITION BY RANGE (k) WITH (splits = '%d', replicas = %d, auto_split = false)", tabletRows, workers),
		fmt.Sprintf("CREATE TABLE events (k BIGINT PRIMARY KEY, v BIGINT) WITH (tablets = 2, replicas = %d, auto_split = false)", workers),
		fmt.Sprintf("INSERT INTO accounts SELECT k, 0 FROM generate_series(0, %d) AS s (k)", 2*tabletRows-1),
	} {
		if err := s.clients[0].Exec(ctx, statement); err != nil {
			return nil, fmt.Errorf("%s: %w", statement, err)
		}
	}
	return s, nil
}

// verify checks that the tables hold every acknowledged write.
func (s *server) verify(ctx context.Context) error {
	var updated, inserted int
	for _, c := range s.clients {
		updated, inserted = updated+c.updated, inserted+c.inserted
	}
	rows, _, err := s.clients[0].Query(ctx, "SELECT (SELECT sum(v) FROM accounts) || ' ' || (SELECT count(*) FROM events)")
	if want := fmt.Sprint(updated, inserted); err == nil && rows[0][0] != want {
		err = fmt.Errorf("the numbers of stored updates and inserts are %v, want %s", rows[0][0], want)
	}
	return err
}

func (s *server) stop() (err error) {
	for _, c := range s.clients {
		err = errors.Join(err, c.Close())
	}
	return errors.Join(err, s.halt())
}
