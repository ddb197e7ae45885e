package flightproto_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// calls counts the events that a Local reports to its stats handler.
type calls struct {
	mu             sync.Mutex
	begun          []string
	sent, received int // messages
	ended          []codes.Code
}

func (c *calls) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begun = append(c.begun, info.FullMethodName)
	return ctx
}

func (c *calls) HandleRPC(_ context.Context, event stats.RPCStats) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch e := event.(type) {
	case *stats.InPayload:
		c.received++
	case *stats.OutPayload:
		c.sent++
	case *stats.End:
		c.ended = append(c.ended, status.Code(e.Error))
	}
}

func (c *calls) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (c *calls) HandleConn(context.Context, stats.ConnStats)                       {}

func passCall(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	return handle(service, stream)
}

// serveLocal is a serving in this process.
func serveLocal(t *testing.T, p flight.FlightServer) *flightproto.Conn {
	t.Helper()
	conn := flightproto.DialLocal("here", flightproto.NewLocal(p, &calls{}, passCall))
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	})
	return conn
}

type contextKey struct{}

// The handler gets the caller's deadline but none of its context values, and calls are reported.
func TestLocalCallsAreLikeThoseOfANetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := &calls{}
		conn := flightproto.DialLocal("here", flightproto.NewLocal(&peer{action: func(ctx context.Context, _ string, _ []byte) ([][]byte, error) {
			if ctx.Value(contextKey{}) != nil {
				return nil, errors.New("the handler sees a value of its caller")
			}
			if _, ok := ctx.Deadline(); !ok {
				return nil, errors.New("the handler does not know its caller's deadline")
			}
			<-ctx.Done()
			return nil, ctx.Err()
		}}, told, passCall))
		ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), contextKey{}, 1), time.Minute)
		defer cancel()
		if _, err := conn.Status(ctx, nil); sqlstate.CodeOf(err) != sqlstate.QueryCanceled || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("after its deadline a call ends with %v", err)
		}
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
		if want := []string{"/arrow.flight.protocol.FlightService/DoAction"}; !slices.Equal(told.begun, want) || told.received != 1 || told.sent != 0 ||
			!slices.Equal(told.ended, []codes.Code{codes.Canceled}) && !slices.Equal(told.ended, []codes.Code{codes.DeadlineExceeded}) {
			t.Errorf("calls %v, %d messages in and %d out, ended as %v", told.begun, told.received, told.sent, told.ended)
		}
	})
}

// A producer gets ahead of its consumer by a few messages only, and ends with it.
func TestLocalStreamsHoldTheirProducerBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent, ended := 0, make(chan error, 1)
		conn := serveLocal(t, &peer{get: func(_ *pb.Ticket, stream flight.FlightService_DoGetServer) error {
			w := flightproto.NewBatchWriter(stream, flightproto.PhysicalSchema(publicSchema()), nil)
			for {
				if err := w.Write(numbers(t, 0, 4000, 10)); err != nil {
					ended <- err
					return err
				}
				sent++
			}
		}})
		stream, err := conn.Fetch(t.Context(), &pb.Ticket{QueryId: "q"}, publicSchema())
		if err != nil {
			t.Fatal(err)
		}
		const read = 5
		for range read {
			if _, err := stream.Next(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if ahead := sent - read; ahead < 1 || ahead > 4 {
			t.Errorf("the producer is %d batches ahead", ahead)
		}
		if err := stream.Close(); err != nil {
			t.Error(err)
		}
		if err := <-ended; status.Code(err) != codes.Canceled {
			t.Errorf("the producer ended with %v", err)
		}
	})
}
