package kubernetes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const (
	serviceHost   = "skein." + namespace + ".svc.cluster.local"
	flightAddress = "grpc+tls://" + serviceHost + ":8815"

	rowsPerWrite = 10
)

// connection is a client of either protocol.
type connection struct {
	exec  func(ctx context.Context, statement string) error
	close func() error
}

var protocols = map[string]func(context.Context, client.Access) (connection, error){
	"Flight": func(_ context.Context, access client.Access) (connection, error) {
		c, err := client.DialAs(flightAddress, access)
		return connection{func(ctx context.Context, statement string) error {
			_, err := c.Exec(ctx, statement)
			return err
		}, c.Close}, err
	},
	"PostgreSQL": func(ctx context.Context, access client.Access) (connection, error) {
		c, err := pgconn.Connect(ctx, fmt.Sprintf("host=%s port=5432 dbname=skein sslmode=verify-full sslrootcert=%s user=%s password=%s",
			serviceHost, access.CA, access.User, access.Password))
		return connection{func(ctx context.Context, statement string) error { return c.Exec(ctx, statement).Close() },
			func() error { return c.Close(context.Background()) }}, err
	},
}

// writers insert numbered groups of rows through the Service, one writer for each protocol.
type writers struct {
	stop func()
	last atomic.Int64

	mu           sync.Mutex
	acknowledged []int64
	counts       map[string]int // of acknowledged writes, by protocol
	failures     []error
	longest      time.Duration // of a write
}

func startWriters(t *testing.T, access client.Access) *writers {
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	w := &writers{counts: map[string]int{}, stop: func() { cancel(); group.Wait() }}
	for protocol, connect := range protocols {
		group.Go(func() {
			for pause(ctx, 200*time.Millisecond) {
				c, err := connect(ctx, access)
				if err == nil {
					for err == nil && pause(ctx, 100*time.Millisecond) {
						err = w.write(ctx, protocol, c)
					}
					_ = c.close() // The connection may be broken.
				}
				if err != nil && ctx.Err() == nil {
					w.mu.Lock()
					w.failures = append(w.failures, fmt.Errorf("%s: %w", protocol, err))
					w.mu.Unlock()
				}
			}
		})
	}
	t.Cleanup(w.stop)
	return w
}

func (w *writers) write(ctx context.Context, protocol string, c connection) error {
	ctx, cancel := context.WithTimeout(ctx, 2*harness.Timeout)
	defer cancel()
	n, began := w.last.Add(1), time.Now()
	var rows []string
	for i := range int64(rowsPerWrite) {
		rows = append(rows, fmt.Sprintf("(%d, %d)", n*rowsPerWrite+i, n))
	}
	err := c.exec(ctx, "INSERT INTO writes VALUES "+strings.Join(rows, ", "))
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.longest = max(w.longest, time.Since(began)); err == nil {
		w.acknowledged = append(w.acknowledged, n)
		w.counts[protocol]++
	}
	return err
}

// progress waits for new writes of each protocol. It returns all acknowledged writes, and the failures since the last call.
func (w *writers) progress(t *testing.T) (acknowledged []int64, failures []error) {
	t.Helper()
	w.mu.Lock()
	before := maps.Clone(w.counts)
	w.mu.Unlock()
	await(t, "new writes", func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		for protocol := range protocols {
			if w.counts[protocol] < before[protocol]+3 {
				return fmt.Errorf("%s has too few, after %v", protocol, w.failures[max(0, len(w.failures)-3):])
			}
		}
		t.Logf("%d writes are acknowledged; in this step %d failed, and the longest took %v", len(w.acknowledged), len(w.failures), w.longest.Round(time.Millisecond))
		acknowledged, failures = slices.Clone(w.acknowledged), w.failures
		w.failures, w.longest = nil, 0
		return nil
	})
	return acknowledged, failures
}

// checkWrites checks that the table has all acknowledged writes, and no part of any other.
func checkWrites(t *testing.T, rows []string, acknowledged []int64) {
	t.Helper()
	found := map[string]bool{}
	for _, row := range rows {
		n, count, _ := strings.Cut(row, ",")
		if found[n] = true; count != strconv.Itoa(rowsPerWrite) {
			t.Fatalf("write %s has %s rows", n, count)
		}
	}
	for _, n := range acknowledged {
		if !found[fmt.Sprint(n)] {
			t.Fatalf("the acknowledged write %d is lost", n)
		}
	}
}
