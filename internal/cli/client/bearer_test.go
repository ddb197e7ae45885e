package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// exchanging issues tokens that live for 8 hours, and tells a caller which provider's token it has come with.
type exchanging struct {
	flight.BaseFlightServer
	refuse atomic.Bool
}

func bearerOf(ctx context.Context) string {
	return strings.TrimPrefix(strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ","), "Bearer ")
}

func (*exchanging) Handshake(stream flight.FlightService_HandshakeServer) error {
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": bearerOf(stream.Context()), "iat": 1, "exp": 1 + 8*3600}).SignedString([]byte("key"))
	if err != nil {
		return err
	}
	return stream.SendHeader(metadata.Pairs("authorization", "Bearer "+token))
}

func (s *exchanging) DoAction(_ *flight.Action, stream flight.FlightService_DoActionServer) error {
	var c jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(bearerOf(stream.Context()), &c); err != nil || s.refuse.Swap(false) {
		return status.Error(codes.Unauthenticated, "refused")
	}
	return stream.Send(&flight.Result{Body: []byte(c.Subject)})
}

func TestBearerRenewsInTime(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, gateway := grpc.NewServer(), &exchanging{}
	flight.RegisterFlightServiceServer(server, gateway)
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(l) })
	defer wg.Wait()
	defer server.Stop()

	var offered string // "" while the provider is down
	var asked bool
	var now time.Time
	b := NewBearer(func(context.Context) (string, error) {
		if asked = true; offered == "" {
			return "", errors.New("down")
		}
		return offered, nil
	})
	b.now = func() time.Time { return now }
	for _, step := range []struct {
		hour          int
		offered, want string
		asks          bool
	}{
		{0, "", "down", true}, {0, "a", "a", true}, {3, "b", "a", false}, {4, "b", "b", true},
		{8, "", "b", true}, {9, "", "b", false}, {10, "", "b", true}, {12, "", "down", true},
		{13, "c", "c", true}, {13, "d", "refused", false}, {13, "d", "d", true}, {13, "", "refused", false}, {13, "", "d", true},
	} {
		now, offered, asked = time.Unix(1e9, 0).Add(time.Duration(step.hour)*time.Hour), step.offered, false
		gateway.refuse.Store(step.want == "refused")
		c, err := DialAs(l.Addr().String(), Access{Bearer: b}) // A new connection shares the login.
		if err != nil {
			t.Fatal(err)
		}
		got, err := c.Action(t.Context(), "")
		if err != nil {
			got = []byte(err.Error())
		}
		if err := c.Close(); err != nil || string(got) != step.want || asked != step.asks {
			t.Errorf("%+v: got %q, asked %v, %v", step, got, asked, err)
		}
	}
}

func TestTokenNeedsTLSBeyondThisMachine(t *testing.T) {
	if _, err := (Access{Bearer: &Bearer{}}).transport("gateway.invalid:8815", false); err == nil || !strings.Contains(err.Error(), "the token would go") {
		t.Errorf("got %v", err)
	}
}
