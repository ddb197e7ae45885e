package main

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"time"

	"skein/bench/internal/skeinproc"
)

// A worker's directory must be within diskFactor times its live data plus
// diskSlack bytes, settleTime after a change.
const (
	diskFactor = 1.3
	diskSlack  = 256 << 20
	settleTime = 2 * time.Minute
)

func (r *run) violated(format string, args ...any) {
	r.violations = append(r.violations, fmt.Errorf(format, args...))
}

// numbers returns the only row of a query of integers. NULL is 0.
func (r *run) numbers(ctx context.Context, format string, args ...any) ([]int64, error) {
	rows, _, err := r.skein.Query(ctx, fmt.Sprintf(format, args...))
	if err != nil {
		return nil, err
	}
	out := make([]int64, len(rows[0]))
	for i, v := range rows[0] {
		if n, ok := v.(*big.Rat); ok {
			out[i] = n.Num().Int64()
		}
	}
	return out, nil
}

// poll asks until done answers true, for settleTime at most.
func poll(ctx context.Context, what string, done func() (bool, error)) error {
	for end := time.Now().Add(settleTime); time.Now().Before(end); {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("waited %v for %s", settleTime, what)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

const replicasOf = " FROM skein.replicas r JOIN skein.tablets t USING (tablet_id) WHERE t.table_name = '%s' AND r.node_id = %d"

// checkTablets requires every worker to lead a tablet of lineitem that has rows.
func (r *run) checkTablets(ctx context.Context) error {
	for worker := 1; worker <= workers; worker++ {
		n, err := r.numbers(ctx, `SELECT count(*), count(*) FILTER (WHERE t.leader_node = r.node_id),
			sum(r.row_count) FILTER (WHERE t.leader_node = r.node_id)`+replicasOf, "lineitem", worker)
		if err != nil {
			return err
		}
		fmt.Printf("worker %d: %d tablets of lineitem, leads %d with %d rows\n", worker, n[0], n[1], n[2])
		if n[2] == 0 {
			r.violated("worker %d leads no rows of lineitem", worker)
		}
	}
	return nil
}

// checkDisk measures once, settleTime after an event. Live data is the live rows
// at their size after the first ingest, so deleted rows never count as live.
func (r *run) checkDisk(ctx context.Context, event string, at time.Time) error {
	if err := sleep(ctx, time.Until(at.Add(settleTime))); err != nil {
		return err
	}
	for worker := 1; worker <= workers; worker++ {
		disk, err := r.cluster.WorkerDiskBytes(worker)
		if err != nil {
			return err
		}
		var live float64
		for table, size := range r.rowBytes {
			n, err := r.numbers(ctx, "SELECT sum(r.row_count)"+replicasOf, table, worker)
			if err != nil {
				return err
			}
			live += float64(n[0]) * size
		}
		bound := int64(diskFactor*live) + diskSlack
		fmt.Printf("worker %d, %.0f s after %s: disk %d MiB, live data %d MiB, bound %d MiB\n",
			worker, time.Since(at).Seconds(), event, disk>>20, int64(live)>>20, bound>>20)
		if disk > bound {
			r.violated("worker %d takes too much disk space after %s", worker, event)
		}
	}
	return nil
}

func (r *run) checkMemory(peaks []int64, limit int64) {
	for i, peak := range peaks {
		name := fmt.Sprint("worker ", i+1)
		if i == workers {
			name = "gateway"
		}
		fmt.Printf("%s: peak anonymous memory %d MiB, limit %d MiB\n", name, peak>>20, limit>>20)
		if peak == 0 {
			r.violated("%s: this system does not report anonymous memory", name)
		} else if peak > limit {
			r.violated("%s passed its memory limit", name)
		}
	}
}

// memoryPeaks samples the anonymous memory of each process, across restarts.
type memoryPeaks struct {
	mu      sync.Mutex
	most    [workers + 1]int64
	cancel  context.CancelFunc
	sampler sync.WaitGroup
}

func watchMemory(c *skeinproc.Cluster) *memoryPeaks {
	ctx, cancel := context.WithCancel(context.Background())
	m := &memoryPeaks{cancel: cancel}
	m.sampler.Go(func() {
		for sleep(ctx, 20*time.Millisecond) == nil {
			m.mu.Lock()
			for i, bytes := range c.AnonymousMemory() {
				m.most[i] = max(m.most[i], bytes)
			}
			m.mu.Unlock()
		}
	})
	return m
}

func (m *memoryPeaks) peaks() []int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.most[:])
}

func (m *memoryPeaks) stop() []int64 {
	m.cancel()
	m.sampler.Wait()
	return m.peaks()
}
