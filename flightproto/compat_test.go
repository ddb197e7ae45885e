package flightproto

import (
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"

	"skein/internal/base/compat"
)

// versionedWorker answers every action, and counts those of compatible callers and of others.
type versionedWorker struct {
	flight.BaseFlightServer
	actions, unannounced atomic.Int64
}

func (w *versionedWorker) DoAction(_ *flight.Action, stream flight.FlightService_DoActionServer) error {
	if w.actions.Add(1); CallerVersion(stream.Context()) != compat.Version {
		w.unannounced.Add(1)
	}
	return stream.Send(&flight.Result{Body: []byte("{}")})
}

// A worker is replaced by one that announces no version, and then upgraded again.
func TestNothingIsSentToAnIncompatibleWorker(t *testing.T) {
	t.Parallel()
	pool := NewPool()
	defer pool.Close()
	address := "127.0.0.1:0"
	for _, options := range [][]grpc.ServerOption{ServerOptions(), nil, ServerOptions()} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		address = l.Addr().String()
		worker, server, served := &versionedWorker{}, grpc.NewServer(options...), make(chan error)
		flight.RegisterFlightServiceServer(server, worker)
		go func() { served <- server.Serve(l) }()
		conn, err := pool.Conn(address)
		if err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
			if _, err = conn.Status(t.Context(), nil); err == nil || errors.Is(err, compat.ErrMismatch) {
				break
			}
		}
		listed := pool.Incompatible("the test", []string{address})
		if options != nil && (err != nil || listed != nil || worker.unannounced.Load() > 0) {
			t.Errorf("with a compatible worker: %v; %v; %d calls without a version", err, listed, worker.unannounced.Load())
		}
		if options == nil && (ReasonOf(err) != Unavailable || listed == nil || !strings.Contains(listed.Error(), address+" has version 1") || worker.actions.Load() > 0) {
			t.Errorf("with an incompatible worker: %v; %v; %d actions", err, listed, worker.actions.Load())
		}
		server.Stop()
		<-served
		conn.check.watching.Wait() // until the end of the connection is noticed
	}
}
