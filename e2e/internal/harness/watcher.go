package harness

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
)

// Watcher polls the status of workers.
type Watcher struct {
	t     *testing.T
	Conns []*flightproto.Conn
	*flightproto.Authority
}

// Watch connects to the workers of a cluster.
func Watch(t *testing.T, c *Cluster) *Watcher {
	t.Helper()
	w := &Watcher{t: t}
	for _, flight := range c.WorkerFlights {
		conn, err := flightproto.Dial(flight)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		w.Conns = append(w.Conns, conn)
	}
	var snapshot metastore.MetaSnapshot
	// A proxy that has dialled its worker too early refuses calls until it dials again.
	var reply *pb.MetaResponse
	Eventually(t, "reading the metadata", func(ctx context.Context) (err error) {
		reply, err = w.Conns[0].Meta(ctx, metastore.CallSnapshot, []byte("{}"), nil)
		return err
	})
	if err := json.Unmarshal(reply.GetBody(), &snapshot); err != nil {
		t.Fatal(err)
	}
	w.Authority = flightproto.NewAuthority(func() []catalog.SigningKey { return snapshot.Keys }, "", time.Now)
	return w
}

// Fragments counts the workers that hold a fragment or a query, and the others.
func (w *Watcher) Fragments(ctx context.Context) (busy, idle int, memory int64) {
	w.t.Helper()
	envelope, err := w.Sign(flightproto.Claims{Subject: flightproto.SubjectStatus, Expires: time.Now().Add(time.Minute)})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, conn := range w.Conns {
		status, err := conn.Status(ctx, envelope)
		if err != nil {
			w.t.Fatal(err)
		}
		memory += status.MemoryBytes
		if status.Fragments+status.Queries > 0 {
			busy++
		} else {
			idle++
		}
	}
	return busy, idle, memory
}

// Await polls until a condition holds and tells how long that took.
func (w *Watcher) Await(ctx context.Context, what string, condition func(busy, idle int, memory int64) bool) time.Duration {
	w.t.Helper()
	began := time.Now()
	for {
		busy, idle, memory := w.Fragments(ctx)
		if condition(busy, idle, memory) {
			return time.Since(began)
		}
		if time.Since(began) > Timeout/2 {
			w.t.Fatalf("%s: %d workers are busy, %d idle, %d bytes", what, busy, idle, memory)
		}
	}
}

// For returns a watcher that reports to a subtest.
func (w *Watcher) For(t *testing.T) *Watcher { return &Watcher{t, w.Conns, w.Authority} }

// AllIdle is a condition for Await.
func AllIdle(busy, _ int, memory int64) bool { return busy == 0 && memory == 0 }
