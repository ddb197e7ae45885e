package client

import (
	"context"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// renewing issues a token for a password, renews that token once, and refuses
// the renewed one.
type renewing struct {
	flight.BaseFlightServer
}

func renew(ctx context.Context) ([]byte, error) {
	sent := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ",")
	next, ok := map[string]string{"Basic YW5uOnA=": "Bearer 1", "Bearer 1": "Bearer 2"}[sent]
	if !ok {
		return nil, status.Error(codes.Unauthenticated, sent)
	}
	return []byte(sent), grpc.SetHeader(ctx, metadata.Pairs("authorization", next))
}

func (*renewing) DoAction(_ *flight.Action, stream flight.FlightService_DoActionServer) error {
	sent, err := renew(stream.Context())
	if err != nil {
		return err
	}
	return stream.Send(&flight.Result{Body: sent})
}

func (*renewing) GetSchema(ctx context.Context, _ *flight.FlightDescriptor) (*flight.SchemaResult, error) {
	sent, err := renew(ctx)
	return &flight.SchemaResult{Schema: sent}, err
}

// The call after an answer sends that answer's token, and the call after a
// refusal sends the password.
func TestLoginFollowsEveryAnswer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	flight.RegisterFlightServiceServer(server, &renewing{})
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(l) })
	defer wg.Wait()
	defer server.Stop()

	stream := func(c *Client) ([]byte, error) { return c.Action(t.Context(), "") }
	unary := func(c *Client) ([]byte, error) {
		result, err := c.sql.Client.GetSchema(t.Context(), &flight.FlightDescriptor{})
		return result.GetSchema(), err
	}
	// More threads than cores make the end of a stream race with the next call.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4 * runtime.NumCPU()))
	var clients sync.WaitGroup
	defer clients.Wait()
	for i := range 8 {
		call := stream
		if i == 0 {
			call = unary
		}
		clients.Go(func() {
			c, err := DialAs(l.Addr().String(), Access{User: "ann", Password: "p"})
			if err != nil {
				t.Error(err)
				return
			}
			defer func() { _ = c.Close() }()
			for n := range 900 {
				sent, err := call(c)
				if err != nil {
					sent = []byte(status.Convert(err).Message())
				}
				if want := []string{"Basic YW5uOnA=", "Bearer 1", "Bearer 2"}[n%3]; string(sent) != want {
					t.Errorf("call %d sent %q, want %q", n, sent, want)
					return
				}
			}
		})
	}
}
