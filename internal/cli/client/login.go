package client

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// login sends the user's password until the server issues a token, and then the
// newest token. After a refused token, the next call sends the password again.
//
// It does not use flight.CreateClientMiddleware, which reports the end of a
// stream from a second goroutine and can replace its status with a cancellation.
type login struct {
	basic string

	mu    sync.Mutex
	token string // "" for none
}

// middleware returns the login of the user, or nil if there is no user.
func (a Access) middleware() ([]flight.ClientMiddleware, error) {
	if a.Bearer != nil {
		return []flight.ClientMiddleware{{Unary: a.Bearer.unary, Stream: a.Bearer.stream}}, nil
	}
	if a.User == "" {
		return nil, nil
	}
	if strings.Contains(a.User, ":") {
		return nil, errors.New("a user whose name has a colon cannot log in with a password")
	}
	l := &login{basic: "Basic " + base64.StdEncoding.EncodeToString([]byte(a.User+":"+a.Password))}
	return []flight.ClientMiddleware{{Unary: l.unary, Stream: l.stream}}, nil
}

func (l *login) unary(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	var headers metadata.MD
	err := next(l.authorize(ctx), method, req, reply, conn, append(opts, grpc.Header(&headers))...)
	l.observe(headers, err)
	return err
}

func (l *login) stream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := next(l.authorize(ctx), desc, conn, method, opts...)
	if err != nil {
		return nil, err
	}
	return &loginStream{ClientStream: stream, login: l}, nil
}

func (l *login) authorize(ctx context.Context) context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	credential := l.token
	if credential == "" {
		credential = l.basic
	}
	return metadata.AppendToOutgoingContext(ctx, "authorization", credential)
}

// observe keeps the token in a response's headers, or drops a refused one.
func (l *login) observe(headers metadata.MD, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, value := range headers.Get("authorization") {
		if strings.HasPrefix(value, "Bearer ") {
			l.token = value
		}
	}
	if status.Code(err) == codes.Unauthenticated {
		l.token = ""
	}
}

// loginStream updates the login before RecvMsg returns.
type loginStream struct {
	grpc.ClientStream
	login    *login
	received bool
}

// RecvMsg implements grpc.ClientStream.
func (s *loginStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	var headers metadata.MD
	if !s.received {
		s.received = true
		headers, _ = s.Header() // RecvMsg has returned the same error.
	}
	s.login.observe(headers, err)
	return err
}
