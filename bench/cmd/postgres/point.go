package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"skein/bench/internal/skeinproc"
)

const (
	pointRows  = 1_000_000
	pointQuery = "SELECT v FROM points WHERE a = $1 AND b = $2"
	// pointRounds is how often the paths take turns, so that a change of the machine's load hits both.
	pointRounds = 5
)

// pointPath is one way to read a row by its key.
type pointPath struct {
	name      string
	read      func(a int64, b int32) (int64, error)
	times     []time.Duration
	processor time.Duration // of the server
}

// pointReads compares a prepared statement with a query in a Flight ticket, which is Flight's fastest path.
func pointReads(ctx context.Context, o *options, s *server) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	flight, err := skeinproc.Dial(s.Address)
	if err != nil {
		return err
	}
	defer flight.Close()
	for _, text := range []string{
		"CREATE TABLE points (a BIGINT, b INTEGER, v BIGINT, PRIMARY KEY (a, b))",
		fmt.Sprintf("INSERT INTO points SELECT i / 4, i %% 4, i FROM generate_series(0, %d) i", pointRows-1),
	} {
		if _, err := conn.Exec(ctx, text); err != nil {
			return err
		}
	}
	paths := []*pointPath{
		{name: "Flight, query in a ticket", read: func(a int64, b int32) (int64, error) { return flight.PointByTicket(ctx, pointQuery, a, b) }},
		{name: "PostgreSQL's protocol, prepared", read: func(a int64, b int32) (v int64, err error) {
			err = conn.QueryRow(ctx, pointQuery, a, b).Scan(&v)
			return v, err
		}},
	}
	for round := range 1 + pointRounds {
		for _, p := range paths {
			if err := p.measure(s, o.duration/pointRounds); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
			if round == 0 { // It warms the caches.
				p.times, p.processor = nil, 0
			}
		}
	}
	fmt.Printf("%-32s %8s %8s %16s\n", "Point read", "p50, µs", "p99, µs", "server CPU, µs")
	for _, p := range paths {
		slices.Sort(p.times)
		fmt.Printf("%-32s %8d %8d %16d\n", p.name, p.percentile(50), p.percentile(99), p.processor.Microseconds()/int64(len(p.times)))
	}
	fmt.Printf("Target, no slower than Flight: %s\n\n", verdict(paths[1].percentile(50) <= paths[0].percentile(50)))
	return nil
}

func (p *pointPath) percentile(n int) int64 { return p.times[len(p.times)*n/100].Microseconds() }

func (p *pointPath) measure(s *server, d time.Duration) error {
	random, used := rand.New(rand.NewPCG(1, uint64(len(p.times)))), s.ProcessorTime()
	for start := time.Now(); time.Since(start) < d; {
		want, began := random.Int64N(pointRows), time.Now()
		got, err := p.read(want/4, int32(want%4))
		if err != nil {
			return err
		}
		if p.times = append(p.times, time.Since(began)); got != want {
			return fmt.Errorf("read %d instead of %d", got, want)
		}
	}
	p.processor += s.ProcessorTime() - used
	return nil
}
