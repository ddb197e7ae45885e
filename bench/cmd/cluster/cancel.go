package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skein/bench/internal/skeinproc"
)

// Limits on how long workers stay busy after a cancellation.
const (
	cancelsOfEach = 20
	mostIdle      = 100 * time.Millisecond
	idleTimeout   = 10 * time.Second
)

// endless are named queries that run until they are cancelled, each in a different operator. Joins with nation multiply
// their rows, so they are slow at every scale factor.
var endless = [][2]string{
	{"scan", `SELECT count(*) FROM lineitem, nation a, nation b, nation c
		WHERE l_comment || a.n_name || b.n_name || c.n_name LIKE '%special%requests%FRANCE%PERU%'`},
	{"repartition", `SELECT count(*) FROM lineitem a, lineitem b, nation c, nation d
		WHERE a.l_partkey = b.l_suppkey AND a.l_comment || c.n_name < b.l_comment || d.n_name`},
	{"aggregate", `SELECT max(n) FROM (SELECT l_comment || a.n_comment || b.n_name AS c, count(*) AS n
		FROM lineitem, nation a, nation b GROUP BY 1) AS s`},
	{"sort", `SELECT l_comment, a.n_comment FROM lineitem, nation a, nation b
		ORDER BY l_comment || a.n_comment || b.n_name, l_orderkey OFFSET 100000000`},
}

// canceled cancels each kind of query at several moments, and reports how soon no worker has a fragment left. It also
// reports the workers' CPU time until then, which is more reliable on a busy machine.
func canceled(ctx context.Context, _ *options, cluster *skeinproc.Cluster, client *skeinproc.Client) error {
	fmt.Printf("canceled     idle after ms: median    p95    max (p95 at most %d), processor ms: mean\n", mostIdle.Milliseconds())
	var late error
	for _, query := range endless {
		took := make([]time.Duration, cancelsOfEach)
		var used time.Duration
		for i := range took {
			var err error
			if took[i], used, err = cancelOne(ctx, cluster, client, query[1], time.Duration(20+25*i)*time.Millisecond, used); err != nil {
				return fmt.Errorf("canceling a %s: %w", query[0], err)
			}
		}
		slices.Sort(took)
		p95 := took[len(took)*95/100-1]
		ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
		fmt.Printf("%-12s %22.1f %6.1f %6.1f %37.1f\n", query[0], ms(took[len(took)/2]), ms(p95), ms(took[len(took)-1]), ms(used)/cancelsOfEach)
		if p95 > mostIdle {
			late = fmt.Errorf("workers are idle %s after a %s is canceled", p95, query[0])
		}
	}
	return late
}

// cancelOne starts a query, and cancels it after workers have run it for a while. It returns how long they kept
// running, and adds that CPU time to used.
func cancelOne(ctx context.Context, cluster *skeinproc.Cluster, client *skeinproc.Client, text string, after, used time.Duration) (took, total time.Duration, err error) {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, _, err := client.Query(running, text)
		ended <- err
	}()
	if err := awaitFragments(ctx, cluster, func(n int64) bool { return n > 0 }); err != nil {
		return 0, 0, fmt.Errorf("waiting for it to begin: %w", err)
	}
	timer := time.NewTimer(after)
	defer timer.Stop()
	select {
	case err := <-ended:
		return 0, 0, fmt.Errorf("it ended before it was canceled: %w", err)
	case <-timer.C:
	}
	before, began := cluster.ProcessorTime(), time.Now()
	cancel()
	if err := awaitFragments(ctx, cluster, func(n int64) bool { return n == 0 }); err != nil {
		return 0, 0, fmt.Errorf("waiting for idle workers: %w", err)
	}
	took = time.Since(began)
	used += cluster.ProcessorTime() - before
	if err := <-ended; err == nil {
		return 0, 0, fmt.Errorf("it was canceled and gave an answer")
	}
	return took, used, nil
}

// awaitFragments polls the workers until they have the wanted number of fragments. It pauses between polls, which cost
// the workers time too.
func awaitFragments(ctx context.Context, cluster *skeinproc.Cluster, wanted func(int64) bool) error {
	ctx, cancel := context.WithTimeout(ctx, idleTimeout)
	defer cancel()
	pace := time.NewTicker(2 * time.Millisecond)
	defer pace.Stop()
	for {
		n, err := cluster.Fragments(ctx)
		if err != nil || wanted(n) {
			return err
		}
		select {
		case <-pace.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
