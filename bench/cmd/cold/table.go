package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

const loadBatch = 50_000

// measureTable loads the table on both sides, and runs the parts that are chosen.
func measureTable(ctx context.Context, o *options, keyed bool, rows int) (*results, error) {
	r := &results{keyed: keyed}
	return r, withSides(ctx, o, keyed, 1, []string{"SKEIN_CACHE=" + o.cache, "SKEIN_PPROF=true"}, func(both sides) error {
		err := both.each(ctx, func(ctx context.Context, _ int, s *side) error {
			return s.load(ctx, newEvents(keyed, rows), rows, o.rounds)
		})
		if err == nil { // Either cluster's background work would take the cores from the other's queries.
			err = both.each(ctx, func(ctx context.Context, _ int, s *side) error {
				if _, err := s.awaitIdle(ctx, o.quiet); err != nil {
					return err
				}
				return s.awaitCollection(ctx, o.settle)
			})
		}
		if err == nil && o.has("bytes") {
			err = measureBytes(ctx, both, rows, r)
		}
		if err == nil && o.has("queries") {
			err = measureQueries(ctx, o, both, r)
		}
		if err == nil && o.has("move") {
			err = measureMove(ctx, both, r)
		}
		if err == nil {
			_, err = both.query(ctx, checksum)
		}
		return err
	})
}

// load ingests the rows. Cold ones go to the bucket after each round, as those of each day would. Local ones are merged at the end.
func (s *side) load(ctx context.Context, e *events, rows, rounds int) error {
	for round := 1; round <= rounds; round++ {
		for end := rows * round / rounds; int(e.next) < end; {
			if err := e.ingest(ctx, s.client, min(loadBatch, end-int(e.next))); err != nil {
				return err
			}
		}
		if s.cold || round == rounds {
			if err := s.client.Exec(ctx, "VACUUM events"); err != nil {
				return err
			}
		}
	}
	return nil
}

// files returns the disk space of a folder of all workers.
func (s *side) files(folder string) (sum float64, _ error) {
	for worker := 1; worker <= workers; worker++ {
		n, err := s.cluster.WorkerPathBytes(worker, folder)
		if err != nil {
			return 0, err
		}
		sum += float64(n)
	}
	return sum, nil
}

// awaitCollection waits until the files of the stores and the Raft logs have not shrunk for some time.
func (s *side) awaitCollection(ctx context.Context, settle time.Duration) error {
	last, shrank := 0.0, time.Now()
	return await(ctx, "the garbage collection", time.Second, func() (bool, error) {
		store, storeErr := s.files("store")
		logs, logsErr := s.files("raft")
		if last-(store+logs) > mib { // Idle workers free a few pages now and then.
			shrank = time.Now()
		}
		last = store + logs
		return time.Since(shrank) >= settle, errors.Join(storeErr, logsErr)
	})
}

func measureBytes(ctx context.Context, both sides, rows int, r *results) (err error) {
	var counted, store, logs [2]float64
	for i, s := range both {
		if counted[i], err = s.number(ctx, "SELECT sum(local_bytes) FROM skein.nodes"); err != nil {
			return err
		}
		if store[i], err = s.files("store"); err != nil {
			return err
		}
		if logs[i], err = s.files("raft"); err != nil {
			return err
		}
		if r.heap[i], err = s.heap(ctx); err != nil {
			return err
		}
	}
	objects, stored, err := both[1].bucket.objects()
	if err != nil {
		return err
	}
	r.replica = counted[0] / workers
	r.list.Add(r.replica/float64(rows), "bytes per row of a replica, without cold_after")
	r.list.Add(counted[1]/workers/float64(rows), "local bytes per row of a replica, with it")
	r.list.Add(float64(len(objects)), "objects in the bucket")
	r.addAmount(amount{"bucket against one replica", r.replica, float64(stored), bucketGoal})
	r.addAmount(amount{"local bytes as tablets count them", counted[0], counted[1], localGoal})
	r.addAmount(amount{"files of the stores", store[0], store[1], localGoal})
	r.addAmount(amount{"files of the stores and Raft logs", store[0] + logs[0], store[1] + logs[1], localGoal})
	r.list.Add(r.heap[0]/mib, "a worker's heap, MiB without cold_after")
	r.list.Add(r.heap[1]/mib, "a worker's heap, MiB with it")
	return nil
}

// heap returns the mean of the workers' live heaps.
func (s *side) heap(ctx context.Context) (float64, error) {
	for _, address := range s.cluster.WorkerMetrics() {
		for range 2 { // The second collection empties the pools.
			if err := get(ctx, "http://"+address+"/debug/pprof/heap?gc=1", http.Header{}); err != nil {
				return 0, err
			}
		}
	}
	sum, err := s.metric(ctx, "go_memstats_heap_alloc_bytes")
	return sum / workers, err
}

// measureMove replaces the third worker by a new one, on one side after the other.
func measureMove(ctx context.Context, both sides, r *results) (err error) {
	var moved [2]float64
	for i, s := range both {
		if moved[i], err = s.replaceWorker(ctx); err != nil {
			return fmt.Errorf("replacing a worker: %w", err)
		}
	}
	r.addAmount(amount{"bytes moved to replace a worker", moved[0], moved[1], moveGoal})
	return nil
}

// replaceWorker returns the bytes that have crossed the loopback interface meanwhile, and so those of the bucket too.
func (s *side) replaceWorker(ctx context.Context) (float64, error) {
	before, err := loopbackBytes()
	if err != nil {
		return 0, err
	}
	if err := s.cluster.StartSpare(); err != nil {
		return 0, err
	}
	until := func(what, query string) error {
		return await(ctx, what, 500*time.Millisecond, func() (bool, error) {
			n, err := s.number(ctx, query)
			return n == 0, err
		})
	}
	if err := until("the new worker", fmt.Sprintf("SELECT %d - count(free_bytes) FROM skein.nodes WHERE state = 'active'", workers+1)); err != nil {
		return 0, err
	}
	if err := s.client.Exec(ctx, fmt.Sprintf("CALL skein.drain_node(%d)", workers)); err != nil {
		return 0, err
	}
	if err := until("the moves", fmt.Sprintf("SELECT count(*) FROM skein.replicas WHERE node_id = %d", workers)); err != nil {
		return 0, err
	}
	after, err := loopbackBytes()
	return after - before, err
}

func loopbackBytes() (float64, error) {
	text, err := os.ReadFile("/proc/net/dev")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if counters, ok := strings.CutPrefix(strings.TrimSpace(line), "lo:"); ok {
			return strconv.ParseFloat(strings.Fields(counters)[0], 64)
		}
	}
	return 0, fmt.Errorf("/proc/net/dev has no loopback interface: %s", text)
}
