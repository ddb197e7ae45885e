package client

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
)

// Cookies returns the middleware that keeps a connection's session, with its settings and temporary tables. arrow-go's
// cookie middleware reads a stream's headers only when the stream ends, and not at all if its context ends first. The
// client would then have a missing or stale cookie, so a wrapper reads the headers with the first response.
func Cookies() []flight.ClientMiddleware {
	return []flight.ClientMiddleware{{Stream: readHeaders}, flight.NewClientCookieMiddleware()}
}

func readHeaders(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := next(ctx, desc, conn, method, opts...)
	if err != nil {
		return nil, err
	}
	return &headerReadingStream{ClientStream: stream}, nil
}

// headerReadingStream makes the middleware below it read the headers before the first response is returned. Only one
// goroutine may receive from it.
type headerReadingStream struct {
	grpc.ClientStream
	headed bool
}

// RecvMsg implements grpc.ClientStream.
func (s *headerReadingStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if !s.headed {
		s.headed = true
		_, _ = s.Header() // RecvMsg reports any error
	}
	return err
}
