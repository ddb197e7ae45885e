package client

import (
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

// counting answers each call with the cookie that it received, plus one.
type counting struct {
	flight.BaseFlightServer
}

// DoAction implements flight.FlightServer.
func (*counting) DoAction(_ *flight.Action, stream flight.FlightService_DoActionServer) error {
	sent := strings.Join(metadata.ValueFromIncomingContext(stream.Context(), "cookie"), "")
	count, _ := strconv.Atoi(strings.TrimPrefix(sent, "count="))
	if err := stream.SetHeader(metadata.Pairs("set-cookie", "count="+strconv.Itoa(count+1))); err != nil {
		return err
	}
	return stream.Send(&flight.Result{Body: []byte(strconv.Itoa(count))})
}

// A client that has a response also has its cookie, however soon the stream ends.
func TestCookiesOfStreams(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	flight.RegisterFlightServiceServer(server, &counting{})
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(l) })
	defer wg.Wait()
	defer server.Stop()
	// Several clients at once: alone, one hardly ever loses the race for a cookie.
	var calls sync.WaitGroup
	defer calls.Wait()
	for range 8 {
		calls.Go(func() { countCookies(t, l.Addr().String(), 1000) })
	}
}

func countCookies(t *testing.T, address string, calls int) {
	c, err := flight.NewClientWithMiddleware(address, nil, Cookies(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Error(err)
		return
	}
	defer func() { _ = c.Close() }()
	for want := range calls {
		stream, err := c.DoAction(t.Context(), &flight.Action{})
		if err != nil {
			t.Error(err)
			return
		}
		result, err := stream.Recv()
		if err != nil {
			t.Error(err)
			return
		}
		if got := string(result.GetBody()); got != strconv.Itoa(want) {
			t.Errorf("call %d came with cookie %s", want, got)
			return
		}
		if err := flight.ReadUntilEOF(stream); err != nil {
			t.Error(err)
			return
		}
	}
}
