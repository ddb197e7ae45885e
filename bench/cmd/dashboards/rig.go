package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"skein/bench/internal/skeinproc"
)

const (
	history        = 36 * 24 * time.Hour
	loadBatch      = 1_000_000
	ingestInterval = 500 * time.Millisecond
	viewers        = 20
)

// server is skein dev or a cluster.
type server interface {
	ProcessorTime() time.Duration
	Stop() error
}

// rig is a server with the tables, and its clients.
type rig struct {
	*options
	server  server
	writer  *skeinproc.Client
	without *skeinproc.Client   // its session has query_cache off
	viewers []*skeinproc.Client // their sessions have it on
	// ingesting is held during each write of the steady ingest, and by whoever needs the rows to stay as they are.
	ingesting sync.Mutex
	moved     time.Duration // see period
	unique    int           // see uniqueCondition
}

// withRig starts a server, loads a table of some layout, calls use, and removes the server.
func withRig(ctx context.Context, o *options, layout string, use func(*rig) error) (err error) {
	dir, err := os.MkdirTemp(o.scratch, "skein-dashboards-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	r := &rig{options: o}
	address, err := r.start(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.server.Stop()) }()
	clients := make([]*skeinproc.Client, 2+viewers)
	for i := range clients {
		clients[i], err = skeinproc.DialSession(ctx, address)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, clients[i].Close()) }()
	}
	r.writer, r.without, r.viewers = clients[0], clients[1], clients[2:]
	if err := r.without.Exec(ctx, "SET query_cache = 0"); err != nil {
		return err
	}
	if err := r.load(ctx, layout); err != nil {
		return err
	}
	return use(r)
}

func (r *rig) start(ctx context.Context, dir string) (address string, _ error) {
	data, bucket := filepath.Join(dir, "data"), filepath.Join(dir, "bucket")
	if err := os.Mkdir(bucket, 0o755); err != nil {
		return "", err
	}
	if r.workers > 0 {
		cluster, err := skeinproc.StartClusterWithEnv(ctx, r.binary, data, r.workers, 0, "SKEIN_BUCKET="+bucket)
		if err != nil {
			return "", err
		}
		r.server = cluster
		return cluster.Address, nil
	}
	dev, err := skeinproc.Start(ctx, r.binary, data, "--bucket", bucket)
	if err != nil {
		return "", err
	}
	r.server = dev
	return dev.Address, nil
}

// load writes the rows in the order of their times, and waits until they are merged, sorted or cold.
func (r *rig) load(ctx context.Context, layout string) error {
	statements := []string{createEvents + layouts[layout], createTenants}
	times := fmt.Sprintf("to_timestamp(%d + i * %v::float8)", time.Now().Add(-history).Unix(), history.Seconds()/float64(r.rows))
	for first := 0; first < r.rows; first += loadBatch {
		statements = append(statements, insertEvents(first, min(first+loadBatch, r.rows), times))
	}
	for _, statement := range append(statements, "VACUUM events", "ANALYZE events") {
		if err := r.writer.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// ingest adds rows at a steady rate until stop is closed.
func (r *rig) ingest(ctx context.Context, stop <-chan struct{}) error {
	ticker := time.NewTicker(ingestInterval)
	defer ticker.Stop()
	batch := max(1, int(float64(r.rate)*ingestInterval.Seconds()))
	for next := r.rows; ; next += batch {
		r.ingesting.Lock()
		err := r.writer.Exec(ctx, insertEvents(next, next+batch, "now()"))
		r.ingesting.Unlock()
		if err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-stop:
			return nil
		}
	}
}

// period returns the condition of the next refresh. The benchmark does not wait for the interval, but moves the period by it.
func (r *rig) period() string {
	r.moved += r.interval
	return fmt.Sprintf("ts >= now() - interval '30 days' + interval '%d milliseconds'", r.moved.Milliseconds())
}

// fixedPeriod is period with a constant.
func (r *rig) fixedPeriod() string {
	return fmt.Sprintf("ts >= to_timestamp(%d)", time.Now().Add(r.moved-30*24*time.Hour).Unix())
}

// uniqueCondition returns a condition that all rows satisfy, and that no query has had. It costs little to test.
func (r *rig) uniqueCondition() string {
	r.unique++
	return fmt.Sprintf(" AND status <> -%d", r.unique)
}

// spent adds the servers' CPU time during some work to a sum. That includes the ingest and its compaction.
func (r *rig) spent(sum *time.Duration, work func() error) error {
	before := r.server.ProcessorTime()
	err := work()
	*sum += r.server.ProcessorTime() - before
	return err
}
