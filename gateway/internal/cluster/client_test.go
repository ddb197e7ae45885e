package cluster

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/flightproto"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
)

// connect returns a client that has the status of all workers.
func connect(t *testing.T, f *gatewaytest.Cluster, options ...func(*Config)) *Client {
	t.Helper()
	pool := flightproto.NewPool()
	cfg := Config{Seeds: f.Addresses(), Pool: pool, WorkerLease: time.Minute, Now: time.Now, Logger: slog.New(slog.DiscardHandler)}
	for _, option := range options {
		option(&cfg)
	}
	c := New(cfg)
	c.Start()
	t.Cleanup(func() {
		c.Close()
		if err := pool.Close(); err != nil {
			t.Error(err)
		}
	})
	f.Eventually("all workers are heard of", func() bool { return knows(c) })
	return c
}

// knows reports whether a client knows leaders and sizes of all tablets.
func knows(c *Client) bool {
	snap := c.Current()
	return snap.Leader(1) != 0 && snap.Leader(2) != 0 && snap.Leader(3) != 0 && snap.TableSize(7).Rows == 3*gatewaytest.TabletRows
}

func TestFirstPlanHasSizes(t *testing.T) {
	t.Parallel()
	f, pool := gatewaytest.NewCluster(t, 1), flightproto.NewPool()
	defer pool.Close()
	c := New(Config{Seeds: f.Addresses(), Pool: pool, WorkerLease: time.Minute, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	c.Start()
	defer c.Close()
	f.Eventually("the metadata is known", func() bool { return c.Current().Version() > 0 })
	if rows := c.Monitor.Sized(t.Context()).TableSize(7).Rows; rows != 3*gatewaytest.TabletRows {
		t.Errorf("the first plan sees %d rows", rows)
	}
}

// The workers' last status survives statements that are cancelled during a poll, and workers that do not answer for a
// while.
func TestSilentWorkersAreRemembered(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 3)
	d := connect(t, f)
	for i := range 100 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i)*20*time.Microsecond)
		_ = d.Monitor.statuses.ask(ctx)
		cancel()
		if !knows(d) || len(d.Current().Status()) != 3 {
			t.Fatalf("%d workers are known after a statement has left", len(d.Current().Status()))
		}
	}
	awake := make(chan struct{})
	f.Workers[1].BeforeStatus(func(ctx context.Context) error {
		select {
		case <-awake:
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	began := time.Now()
	if err := d.Monitor.statuses.ask(t.Context()); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > pingTimeout {
		t.Errorf("a worker that does not answer held a round up for %s", took)
	}
	f.Eventually("it shows that a worker does not answer", func() bool { return len(d.Current().Status()) == 2 })
	if !knows(d) {
		t.Errorf("a leader is missing, or only %d rows are left", d.Current().TableSize(7).Rows)
	}
	// These marks outlast the test. Only the worker that was silent loses its own.
	silent, answering := f.Workers[1].Address, f.Workers[2].Address
	d.workers.mu.Lock()
	d.workers.now = func() time.Time { return began }
	d.workers.mu.Unlock()
	d.workers.suspect(silent)
	d.workers.suspect(answering)
	close(awake)
	d.Monitor.RequestStatus()
	f.Eventually("it answers again", func() bool { return len(d.Current().Status()) == 3 })
	f.Eventually("it is no longer avoided", func() bool { return !d.workers.IsDown(silent) })
	if !d.workers.IsDown(answering) {
		t.Error("a worker that has answered all along has lost its mark")
	}
}

// Workers are asked for their status now and then, however much is written, and once
// for all statements that fail together.
func TestRoundsAreShared(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 2)
	w, d := f.Workers[0], connect(t, f)
	before, began := w.StatusRequests.Load(), time.Now()
	writes := time.NewTicker(time.Millisecond)
	defer writes.Stop()
	for time.Since(began) < 2*statusPause {
		<-writes.C
		d.Monitor.RequestStatus()
	}
	if n, most := w.StatusRequests.Load()-before, int32(time.Since(began)/statusPause)+2; n > most {
		t.Errorf("%d questions in %s", n, time.Since(began))
	}

	const slow = 50 * time.Millisecond
	w.BeforeStatus(func(ctx context.Context) error {
		retry.Sleep(ctx, slow)
		return ctx.Err()
	})
	before, began = w.StatusRequests.Load(), time.Now()
	quorum := f.QuorumReads.Load()
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			if err := d.Pause(stmtstate.None, nil)(t.Context(), 0, gatewaytest.ErrWorkerLost); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if n, most := w.StatusRequests.Load()-before, int32(time.Since(began)/slow)+1; n > most {
		t.Errorf("%d questions in %s for statements that fail together", n, time.Since(began))
	}
	if f.QuorumReads.Load() != quorum {
		t.Error("the quorum was asked for what any replica knows")
	}
}

// A worker that answers pings is alive, however late its status is.
func TestLateStatusMarksNoWorkerDown(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	w, release := f.Workers[0], make(chan struct{})
	var late, waiting atomic.Bool
	w.OnReport = func(s *flightproto.WorkerStatus) {
		if late.Load() {
			waiting.Store(true)
			<-release
			s.Queries = 1
		}
	}
	c := connect(t, f)
	late.Store(true)
	c.Monitor.RequestStatus()
	f.Eventually("a status is late", waiting.Load)
	pings := w.Pings.Load()
	f.Eventually("it is later than a ping may be", func() bool { return w.Pings.Load() > pings+int32(pingTimeout/pingEvery) })
	if c.workers.IsDown(w.Address) || len(c.Current().Unreachable()) > 0 {
		t.Error("the worker is taken for down")
	}
	close(release)
	f.Eventually("the status counts when it comes", func() bool { return c.Current().Status()[0].Queries == 1 })
}

func TestOpenedWaitsForTheReplicasOfAStartingWorker(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	var left atomic.Int64
	f.Workers[0].OnReport = func(s *flightproto.WorkerStatus) {
		if s.Opening = int(max(0, left.Add(-1))); s.Opening > 0 {
			s.Tablets = nil
		}
	}
	c := connect(t, f)
	left.Store(4)
	snap := c.Monitor.Opened(t.Context(), c.Monitor.Polled(t.Context()))
	if rows := snap.TableSize(7).Rows; rows != 3*gatewaytest.TabletRows || c.Monitor.Opened(t.Context(), snap) != snap {
		t.Errorf("the table has %d rows, or a complete snapshot was replaced", rows)
	}
}
