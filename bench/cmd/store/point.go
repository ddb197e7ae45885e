package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"
	"golang.org/x/sync/errgroup"

	"skein/bench/internal/skeinproc"
)

// Load of the point queries.
const (
	pointWarm    = 500
	pointAlone   = 3000
	pointClients = 16
	pointTime    = 5 * time.Second
)

// pointQuery selects one row by its key.
const pointQuery = "SELECT l_partkey, l_quantity, l_shipdate, l_comment FROM lineitem WHERE l_orderkey = $1 AND l_linenumber = $2"

// asker selects the row of a key and returns its part.
type asker func(context.Context, pointKey) (int64, error)

// pointWay sets up one method of reading a row, on its own connection. The caller calls end afterwards.
type pointWay func(ctx context.Context, client *skeinproc.Client) (ask asker, end func() error, err error)

// prepared asks as Flight SQL does it, with three calls.
func prepared(ctx context.Context, client *skeinproc.Client) (asker, func() error, error) {
	p, err := client.Prepare(ctx, pointQuery)
	if err != nil {
		return nil, nil, err
	}
	ask := func(ctx context.Context, key pointKey) (int64, error) { return p.Point(ctx, key.order, key.line) }
	return ask, func() error { return p.Close(ctx) }, nil
}

// byTicket asks with one call, whose ticket has the query.
func byTicket(_ context.Context, client *skeinproc.Client) (asker, func() error, error) {
	ask := func(ctx context.Context, key pointKey) (int64, error) {
		return client.PointByTicket(ctx, pointQuery, key.order, key.line)
	}
	return ask, func() error { return nil }, nil
}

// points measures point reads on Skein, and on a bare server as a baseline for the calls alone.
func (b *bench) points(ctx context.Context, address string) (err error) {
	var keys, ready []pointKey
	random := rand.New(rand.NewPCG(1, 2))
	for range 1 << 14 {
		keys = append(keys, b.data.key(random))
		ready = append(ready, pointKey{part: readyPart})
	}
	bare, stop, err := startBare(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	var p50 []float64
	for _, m := range []struct {
		name, address string
		way           pointWay
		keys          []pointKey
		p50, p99, all float64 // aims, 0 for none
	}{
		{"answers that are ready", bare, prepared, ready, 0, 0, 0},
		{"prepared point select", address, prepared, keys, 700, 3000, 6000},
		{"point select by ticket", address, byTicket, keys, 700, 3000, 6000},
	} {
		alone, rate, err := pointFigures(ctx, m.address, m.way, m.keys)
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		micros := func(p float64) float64 { return float64(alone[int(p*float64(len(alone)-1))].Nanoseconds()) / 1000 }
		p50 = append(p50, micros(0.5))
		b.report.atMost(m.name+", p50", "us", micros(0.5), "", 0, m.p50)
		b.report.atMost(m.name+", p99", "us", micros(0.99), "", 0, m.p99)
		b.report.atLeast(m.name+", 16 clients", "1/s", rate, "", 0, m.all)
	}
	b.report.atMost("prepared point select over ready answers, p50", "us", p50[1]-p50[0], "", 0, 700)
	return nil
}

// pointFigures returns the sorted latencies of one client, and the throughput of many clients.
func pointFigures(ctx context.Context, address string, way pointWay, keys []pointKey) (alone []time.Duration, rate float64, err error) {
	if _, err := pointClient(ctx, address, way, keys[:pointWarm], 0); err != nil {
		return nil, 0, err
	}
	if alone, err = pointClient(ctx, address, way, keys[:pointAlone], 0); err != nil {
		return nil, 0, err
	}
	slices.Sort(alone)
	group, ctx := errgroup.WithContext(ctx)
	var total atomic.Int64
	began := time.Now()
	for i := range pointClients {
		group.Go(func() error {
			own := keys[i*len(keys)/pointClients : (i+1)*len(keys)/pointClients]
			took, err := pointClient(ctx, address, way, own, pointTime)
			total.Add(int64(len(took)))
			return err
		})
	}
	err = group.Wait()
	return alone, float64(total.Load()) / time.Since(began).Seconds(), err
}

// pointKey is a key of lineitem and a value to check the answer by.
type pointKey struct {
	order int64
	line  int32
	part  int64
}

func (l *lineitem) key(random *rand.Rand) pointKey {
	b := l.batches[random.IntN(len(l.batches))]
	row := random.IntN(int(b.NumRows()))
	column := func(name string) int { return l.schema.FieldIndices(name)[0] }
	return pointKey{
		b.Column(column("l_orderkey")).(*array.Int64).Value(row),
		b.Column(column("l_linenumber")).(*array.Int32).Value(row),
		b.Column(column("l_partkey")).(*array.Int64).Value(row),
	}
}

// pointClient reads the keys in order on its own connection, repeating them for the duration if one is given. It
// returns each latency.
func pointClient(ctx context.Context, address string, way pointWay, keys []pointKey, lasting time.Duration) (took []time.Duration, err error) {
	client, err := skeinproc.Dial(address)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	ask, end, err := way(ctx, client)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, end()) }()
	for start := time.Now(); ; {
		for _, key := range keys {
			began := time.Now()
			part, err := ask(ctx, key)
			if err != nil {
				return took, err
			}
			took = append(took, time.Since(began))
			if part != key.part {
				return took, fmt.Errorf("line %d of order %d is of part %d, not %d", key.line, key.order, part, key.part)
			}
			if lasting > 0 && time.Since(start) > lasting {
				return took, nil
			}
		}
		if lasting == 0 {
			return took, nil
		}
	}
}
