package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"skein/internal/base/signon"
	"skein/sqlstate"
)

// SignOn returns the gateway's provider of single sign-on. It is zero if there is none.
func (c *Client) SignOn(ctx context.Context) (info signon.Info, _ error) {
	body, err := c.Action(ctx, signon.Action)
	switch sqlstate.CodeOf(err) {
	case sqlstate.InvalidAuthorization, sqlstate.InvalidParameter: // Release 0.3 lacks the action.
		return info, nil
	}
	if err == nil && json.Unmarshal(body, &info) != nil {
		err = fmt.Errorf("the server at %s does not describe its single sign-on as JSON", c.addr)
	}
	return info, err
}

// LogsInAgain reports whether an error has ended a login of single sign-on. The next call gets a new token.
func (c *Client) LogsInAgain(err error) bool {
	return c.signedOn && sqlstate.CodeOf(err) == sqlstate.InvalidAuthorization
}

// Bearer logs in with the tokens of a provider. It exchanges one for the gateway's own token, and does so again
// before that expires. The connections of a command share it, so that a new one does not need the provider.
// Their sessions are in their cookies. It is safe for concurrent use.
type Bearer struct {
	source func(context.Context) (string, error)
	now    func() time.Time

	mu             sync.Mutex
	current        bool
	token          string    // "" to send none
	renew, expires time.Time // zero for a token that is never replaced
}

// NewBearer returns a Bearer whose source returns a provider's current token, or "" if the gateway needs none.
func NewBearer(source func(context.Context) (string, error)) *Bearer {
	// The monotonic clock stands still while a laptop sleeps.
	return &Bearer{source: source, now: func() time.Time { return time.Now().Round(0) }}
}

// exchangeKey marks the context of the handshake, which passes the interceptor unchanged.
type exchangeKey struct{}

func (b *Bearer) unary(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	ctx, token, err := b.authorize(ctx, conn)
	if err == nil {
		err = next(ctx, method, req, reply, conn, opts...)
		b.observe(token, err)
	}
	return err
}

func (b *Bearer) stream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if ctx.Value(exchangeKey{}) != nil {
		return next(ctx, desc, conn, method, opts...)
	}
	ctx, token, err := b.authorize(ctx, conn)
	if err != nil {
		return nil, err
	}
	stream, err := next(ctx, desc, conn, method, opts...)
	if err != nil {
		return nil, err
	}
	return &bearerStream{stream, b, token}, nil
}

// authorize adds the token to a call. A renewal that fails is repeated after half of the remaining time.
func (b *Bearer) authorize(ctx context.Context, conn *grpc.ClientConn) (_ context.Context, token string, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.current || !b.renew.IsZero() && !b.now().Before(b.renew) {
		err := b.exchange(ctx, conn)
		now := b.now()
		if err != nil && (!b.current || !now.Before(b.expires)) {
			return nil, "", err
		}
		b.current, b.renew = true, (time.Time{})
		if !b.expires.IsZero() {
			b.renew = now.Add(b.expires.Sub(now) / 2)
		}
	}
	if b.token == "" {
		return ctx, "", nil
	}
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+b.token), b.token, nil
}

// exchange sets token and expires. If the gateway issues no token, the source's own is sent with each call.
func (b *Bearer) exchange(ctx context.Context, conn *grpc.ClientConn) error {
	token, err := b.source(ctx)
	if err != nil {
		return err
	}
	var issued string
	if token != "" {
		if issued, err = handshake(ctx, conn, token); err != nil {
			return err
		}
	}
	b.token, b.expires = token, time.Time{}
	if issued != "" {
		b.token = issued
		var c jwt.RegisteredClaims
		if _, _, err := jwt.NewParser().ParseUnverified(issued, &c); err == nil && c.IssuedAt != nil && c.ExpiresAt != nil {
			b.expires = b.now().Add(c.ExpiresAt.Sub(c.IssuedAt.Time)) // The gateway's clock may differ.
		}
	}
	return nil
}

// handshake returns the token that the gateway issues for a provider's, or "".
func handshake(ctx context.Context, conn *grpc.ClientConn, token string) (string, error) {
	ctx, cancel := context.WithCancel(context.WithValue(ctx, exchangeKey{}, true))
	defer cancel()
	stream, err := flight.NewClientFromConn(conn, nil).Handshake(metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token))
	if err != nil {
		return "", err
	}
	_ = stream.CloseSend() // Recv returns its error.
	if _, err = stream.Recv(); err != nil && !errors.Is(err, io.EOF) && status.Code(err) != codes.Unimplemented {
		return "", err
	}
	headers, _ := stream.Header() // Recv has returned its error.
	for _, value := range headers.Get("authorization") {
		if issued, ok := strings.CutPrefix(value, "Bearer "); ok {
			return issued, nil
		}
	}
	return "", nil
}

// observe makes the next call log in again if the gateway has refused the current token. An issued token
// stays in use if that fails, because a statement may have caused the refusal.
func (b *Bearer) observe(token string, err error) {
	if status.Code(err) == codes.Unauthenticated {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.token == token {
			b.current, b.renew = b.current && !b.expires.IsZero(), b.now()
		}
	}
}

type bearerStream struct {
	grpc.ClientStream
	bearer *Bearer
	token  string
}

// RecvMsg implements grpc.ClientStream.
func (s *bearerStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	s.bearer.observe(s.token, err)
	return err
}
