package flightproto

import (
	"context"
	"errors"
	"net"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"skein/columnar"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/proto/consistency"
	"skein/internal/proto/lockmove"
	"skein/planner"
	"skein/sqlstate"
)

// busyWorker answers ListActions and the request for its status. It holds all other calls open.
type busyWorker struct {
	flight.BaseFlightServer
	listener *bufconn.Listener

	mu     sync.Mutex
	thawed chan struct{} // nil unless it is frozen
}

func hold(stream grpc.ServerStream) error {
	<-stream.Context().Done()
	return stream.Context().Err()
}

func (*busyWorker) DoGet(_ *flight.Ticket, s flight.FlightService_DoGetServer) error { return hold(s) }
func (*busyWorker) DoPut(s flight.FlightService_DoPutServer) error                   { return hold(s) }
func (*busyWorker) DoExchange(s flight.FlightService_DoExchangeServer) error         { return hold(s) }

func (*busyWorker) DoAction(a *flight.Action, s flight.FlightService_DoActionServer) error {
	if string(a.GetBody()) == "quick" {
		return s.Send(&flight.Result{Body: []byte("{}")})
	}
	return hold(s)
}

func (w *busyWorker) freeze() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.thawed = make(chan struct{})
}

func (w *busyWorker) thaw() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.thawed != nil {
		close(w.thawed)
		w.thawed = nil
	}
}

func (w *busyWorker) awaitThaw() {
	w.mu.Lock()
	thawed := w.thawed
	w.mu.Unlock()
	if thawed != nil {
		<-thawed
	}
}

func (w *busyWorker) Accept() (net.Conn, error) {
	conn, err := w.listener.Accept()
	return freezingConn{conn, w}, err
}

func (w *busyWorker) Addr() net.Addr { return w.listener.Addr() }
func (w *busyWorker) Close() error   { return w.listener.Close() }

// freezingConn passes no byte while its worker is frozen, and loses none.
type freezingConn struct {
	net.Conn
	worker *busyWorker
}

func (c freezingConn) Read(p []byte) (int, error) {
	defer c.worker.awaitThaw()
	return c.Conn.Read(p)
}

func (c freezingConn) Write(p []byte) (int, error) {
	c.worker.awaitThaw()
	return c.Conn.Write(p)
}

// dialBusy returns a worker and a connection to it that has served a call. It needs a synctest bubble.
func dialBusy(t *testing.T, timeout time.Duration) (*busyWorker, *Conn) {
	w, server := &busyWorker{listener: bufconn.Listen(64 << 10)}, grpc.NewServer(ServerOptions()...)
	flight.RegisterFlightServiceServer(server, w)
	go func() { _ = server.Serve(w) }()
	pool := NewPool(grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return w.listener.DialContext(ctx) }))
	t.Cleanup(func() {
		w.thaw()
		_ = pool.Close()
		server.Stop()
	})
	conn, err := pool.WithHungTimeout(func() time.Duration { return timeout }).Conn("worker")
	if err == nil {
		err = quickCall(t.Context(), conn)
	}
	if err != nil {
		t.Fatal(err)
	}
	return w, conn
}

func quickCall(ctx context.Context, c *Conn) error { return only(c.Status(ctx, []byte("quick"))) }

func only[T any](_ T, err error) error { return err }

var idsSchema = arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)

func manyIDs() *columnar.Batch {
	const rows = 64 << 10
	return &columnar.Batch{Len: rows, Cols: []*columnar.Vector{{Type: arrow.PrimitiveTypes.Int64, Len: rows, Data: make([]byte, 8*rows)}}}
}

// everyCall has each method of Conn that calls the worker, up to where it waits for an answer.
func everyCall(ctx context.Context, c *Conn) map[string]func() error {
	read := func(s *Stream, err error) error {
		if err != nil {
			return err
		}
		defer s.Close()
		return only(s.Next(ctx))
	}
	forwarded := &StreamSchema{}
	return map[string]func() error{
		"BarrierIn":            func() error { return only(c.BarrierIn(ctx, compat.Cluster{}, &pb.BarrierRequest{})) },
		"Revoke":               func() error { return only(c.Revoke(ctx, &pb.RevokeRequest{})) },
		"Barrier":              func() error { return only(c.Barrier(ctx, &pb.BarrierRequest{})) },
		"Cancel":               func() error { return only(c.Cancel(ctx, "q", "", nil)) },
		"CancelStatement":      func() error { return only(c.CancelStatement(ctx, "q", "", nil)) },
		"CancelWithUsage":      func() error { return only(c.CancelWithUsage(ctx, "q", "", nil)) },
		"Consistency":          func() error { return only(c.Consistency(ctx, consistency.Request{})) },
		"FullProgress":         func() error { return only(c.FullProgress(ctx, "q", nil)) },
		"Keep":                 func() error { return only(c.Keep(ctx, &pb.KeepRequest{})) },
		"Lock":                 func() error { return only(c.Lock(ctx, &pb.LockRequest{})) },
		"MoveLocks":            func() error { return only(c.MoveLocks(ctx, lockmove.Request{})) },
		"LockIn":               func() error { return only(c.LockIn(ctx, compat.Cluster{}, &pb.LockRequest{})) },
		"LookUp":               func() error { return only(c.LookUp(ctx, &pb.Ticket{})) },
		"Maintain":             func() error { return c.Maintain(ctx, Maintenance{}) },
		"MarkTablet":           func() error { return only(c.MarkTablet(ctx, MarkTabletRequest{})) },
		"Unchanged":            func() error { return only(c.Unchanged(ctx, UnchangedRequest{})) },
		"Meta":                 func() error { return only(c.Meta(ctx, "version", nil, nil)) },
		"Ping":                 func() error { return only(c.Ping(ctx, compat.Cluster{}, "version", nil, nil)) },
		"Survey":               func() error { return only(c.Survey(ctx, SurveyRequest{})) },
		"Notices":              func() error { return only(c.Notices(ctx, "q", nil)) },
		"Progress":             func() error { return only(c.Progress(ctx, "q", nil)) },
		"Refill":               func() error { return c.Refill(ctx, &pb.RefillRequest{}) },
		"Renew":                func() error { return c.Renew(ctx, &pb.RenewRequest{}) },
		"Report":               func() error { return only(c.Report(ctx, "q", nil)) },
		"StartFragments":       func() error { return only(c.StartFragments(ctx, &pb.StartRequest{})) },
		"Status":               func() error { return only(c.Status(ctx, nil)) },
		"StatusChanges":        func() error { return only(c.StatusChanges(ctx, StatusRequest{})) },
		"Steal":                func() error { return only(c.Steal(ctx, &pb.StealRequest{})) },
		"Transact":             func() error { return only(c.Transact(ctx, &pb.TransactRequest{})) },
		"TransactIn":           func() error { return only(c.TransactIn(ctx, compat.Cluster{}, &pb.TransactRequest{})) },
		"Fetch":                func() error { return read(c.Fetch(ctx, &pb.Ticket{}, idsSchema)) },
		"FetchExchange":        func() error { return read(c.FetchExchange(ctx, &pb.Ticket{}, &planner.Exchange{Schema: idsSchema})) },
		"the keys of a Stream": func() error { return c.call(ctx, ActionKeys, &pb.KeysRequest{}, &pb.KeysResponse{}) },
		"FetchExchangeIn": func() error {
			return read(c.FetchExchangeIn(ctx, compat.Cluster{Active: compat.Version}, &pb.Ticket{}, &planner.Exchange{Schema: idsSchema}))
		},
		"Forward": func() error {
			f, err := c.Forward(ctx, &pb.Ticket{}, forwarded)
			if err != nil {
				return err
			}
			defer f.Close()
			return only(f.Next())
		},
		"Pull": func() error {
			p, err := c.Pull(ctx, &pb.Ticket{}, forwarded)
			if err != nil {
				return err
			}
			defer p.Close()
			return only(p.Next())
		},
		"Write": func() error {
			w, err := c.Write(ctx, &pb.WriteHeader{}, idsSchema)
			if err != nil {
				return err
			}
			return only(w.Finish())
		},
		"Write with a full window": func() error {
			w, err := c.Write(ctx, &pb.WriteHeader{}, idsSchema)
			for err == nil {
				err = w.Send(manyIDs())
			}
			return err
		},
	}
}

func TestEveryCallHasACaseOfAHungWorker(t *testing.T) {
	calls := everyCall(t.Context(), nil)
	for method := range reflect.TypeFor[*Conn]().Methods() {
		remote := method.Type.NumIn() > 1 && method.Type.In(1) == reflect.TypeFor[context.Context]()
		exempt := method.Name == "Probe" || method.Name == "StepFailure" // One reports no error, and the other makes no call.
		if remote && calls[method.Name] == nil && !exempt {
			t.Errorf("add Conn.%s to everyCall", method.Name)
		}
	}
}

// begin runs a call in the background. result returns errWaiting until it has ended.
func begin(call func() error) (result func() error) {
	done := make(chan error, 1)
	go func() { done <- call() }()
	return func() error {
		synctest.Wait()
		select {
		case err := <-done:
			return err
		default:
			return errWaiting
		}
	}
}

var errWaiting = errors.New("the call still waits")

func expectLost(t *testing.T, when string, err error) {
	t.Helper()
	if !IsLost(err) || sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
		t.Errorf("%s: %v", when, err)
	}
}

// The clock is that of synctest.
func TestEveryCallWaitsForABusyWorkerAndGivesUpAHungOne(t *testing.T) {
	for name := range everyCall(t.Context(), nil) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, conn := dialBusy(t, HungAfter)
				call := everyCall(t.Context(), conn)[name]
				result := begin(call)
				time.Sleep(time.Minute)
				w.freeze()
				time.Sleep(HungAfter / 2)
				w.thaw()
				time.Sleep(2 * HungAfter)
				if err := result(); err != errWaiting || conn.Hung() {
					t.Fatalf("at a busy worker that has paused briefly: %v", err)
				}

				w.freeze()
				time.Sleep(HungAfter + time.Second)
				expectLost(t, "the call under way", result())
				expectLost(t, "the next call", begin(call)())

				w.thaw()
				time.Sleep(time.Second)
				if err := quickCall(t.Context(), conn); err != nil {
					t.Errorf("after the worker has woken: %v", err)
				}

				time.Sleep(time.Minute)
				w.freeze()
				result = begin(call)
				time.Sleep(HungAfter + time.Second)
				expectLost(t, "the first call on an idle connection", result())
			})
		})
	}
}

func TestStreamThatNobodyWaitsOnOutlastsAHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, conn := dialBusy(t, HungAfter)
		upload, err := conn.Write(t.Context(), &pb.WriteHeader{}, idsSchema)
		if err != nil {
			t.Fatal(err)
		}
		defer upload.Abort()
		w.freeze()
		expectLost(t, "another call", quickCall(t.Context(), conn))
		w.thaw()
		time.Sleep(time.Second)
		if err := upload.Send(manyIDs()); err != nil {
			t.Error(err)
		}
	})
}

func TestPoolMayWaitLongerForAWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, conn := dialBusy(t, 30*time.Second)
		w.freeze()
		result := begin(func() error { return quickCall(t.Context(), conn) })
		time.Sleep(29 * time.Second)
		w.thaw()
		if err := result(); err != nil {
			t.Error(err)
		}
	})
}

func TestALateAnswerIsNoSignOfLife(t *testing.T) {
	for _, tc := range []struct {
		method   string
		received int64
		waited   time.Duration
		want     bool
	}{
		{"DoAction", 1, 0, true}, {"DoAction", 1, probeAfter, false}, {"DoExchange", 2, probeAfter, false},
		{"DoGet", 9, 0, false}, {"DoGet", 2, livenessTick, true}, {"DoGet", 2, probeAfter, false}, {"DoGet", 3, probeAfter, true},
	} {
		s := &watchedStream{method: tc.method}
		if s.received.Store(tc.received); s.provesLife(tc.waited) != tc.want {
			t.Errorf("%+v: got the opposite", tc)
		}
	}
}
