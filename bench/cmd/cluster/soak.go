package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"skein/bench/internal/skeinproc"
	"skein/bench/tpch"
	"skein/internal/testing/compare"
)

// The resources that a round may leave behind after its clients have disconnected.
const (
	spareGoroutines = 30       // over all processes; allows for background goroutines
	spareMemory     = 64 << 20 // bytes, in addition to 10 %
	settleTime      = 30 * time.Second
)

// mixed returns the clients' queries: key lookups, small and full scans, colocated and other joins, and limits that
// stop early.
func mixed() ([]string, error) {
	list := []string{
		"SELECT * FROM orders WHERE o_orderkey = 7",
		"SELECT c_name, c_acctbal FROM customer WHERE c_custkey IN (1, 2, 3)",
		"SELECT count(*) FROM supplier",
		"SELECT l_orderkey, l_linenumber FROM lineitem WHERE l_orderkey < 40 ORDER BY l_orderkey, l_linenumber",
		"SELECT o_orderkey, o_totalprice FROM orders ORDER BY o_totalprice DESC, o_orderkey LIMIT 10",
		"SELECT n_name, count(*) FROM customer, nation WHERE c_nationkey = n_nationkey GROUP BY n_name ORDER BY n_name",
		"SELECT count(*) FROM orders WHERE o_custkey NOT IN (SELECT c_custkey FROM customer WHERE c_acctbal > 0)",
		"SELECT max(k) FROM (SELECT o_orderkey AS k FROM orders LIMIT 5) AS few WHERE k < 0",
	}
	for _, n := range []int{1, 3, 4, 6, 12, 14} {
		text, err := tpch.Query(n)
		if err != nil {
			return nil, err
		}
		list = append(list, text)
	}
	return list, nil
}

// soak runs two rounds in which many clients query, write, ingest and cancel. No result may be an error or differ, no
// write may be lost, and the second round must not leave more goroutines or memory than the first.
func soak(ctx context.Context, o *options, cluster *skeinproc.Cluster, client *skeinproc.Client) error {
	if o.clients == 0 {
		return nil
	}
	texts, err := mixed()
	if err != nil {
		return err
	}
	if err := client.Exec(ctx, soakTable); err != nil {
		return fmt.Errorf("creating a table: %w", err)
	}
	want := make([]compare.Rows, len(texts))
	for i, text := range texts {
		if want[i], _, err = client.Query(ctx, text); err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	var after [2]skeinproc.Usage
	for round := range after {
		done, err := crowd(ctx, o, cluster.Address, round, texts, want)
		if err != nil {
			return fmt.Errorf("after %s: %w", done, err)
		}
		most := skeinproc.Usage{Goroutines: 1 << 40, Memory: 1 << 60}
		if round == 1 {
			most.Goroutines = after[0].Goroutines + spareGoroutines
			most.Memory = after[0].Memory + after[0].Memory/10 + spareMemory
		}
		if after[round], err = settle(ctx, cluster, most); err != nil {
			return err
		}
		fmt.Printf("%d clients for %s: %s, then %d goroutines and %d MiB\n",
			o.clients, o.soak, done, after[round].Goroutines, after[round].Memory>>20)
		if after[round].Goroutines > most.Goroutines || after[round].Memory > most.Memory {
			return fmt.Errorf("the second round left %+v, the first one %+v", after[1], after[0])
		}
	}
	return nil
}

// crowd runs one round and reports its totals.
func crowd(ctx context.Context, o *options, address string, round int, texts []string, want []compare.Rows) (*totals, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	end := time.Now().Add(o.soak)
	done := &totals{}
	errs := make([]error, o.clients)
	var all sync.WaitGroup
	for i := range o.clients {
		all.Go(func() {
			if errs[i] = soakOne(ctx, address, round, i, end, texts, want, done); errs[i] != nil {
				cancel()
			}
		})
	}
	all.Wait()
	for _, err := range errs { // the others were canceled
		if err != nil && !errors.Is(err, context.Canceled) {
			return done, err
		}
	}
	return done, ctx.Err()
}

// settle waits until the cluster's usage is within a bound and has stopped falling. The resources of disconnected
// clients are freed gradually.
func settle(ctx context.Context, cluster *skeinproc.Cluster, most skeinproc.Usage) (skeinproc.Usage, error) {
	pace := time.NewTicker(time.Second)
	defer pace.Stop()
	last := skeinproc.Usage{Goroutines: 1 << 40}
	for deadline := time.Now().Add(settleTime); ; {
		now, err := cluster.Usage(ctx)
		if err != nil {
			return now, err
		}
		quiet := now.Goroutines >= last.Goroutines && now.Goroutines <= most.Goroutines && now.Memory <= most.Memory
		if quiet || time.Now().After(deadline) {
			return now, nil
		}
		last = now
		select {
		case <-pace.C:
		case <-ctx.Done():
			return now, ctx.Err()
		}
	}
}
