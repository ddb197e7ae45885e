package client

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// Cookies returns the middleware that keeps a connection's session, with its settings and temporary tables. It reads a
// stream's headers once, with the first response, and tells the gateway so. arrow-go's middleware may miss them, or
// read them during a garbage collection, when they replace a newer cookie.
func Cookies() []flight.ClientMiddleware {
	jar := flight.NewCookieMiddleware()
	middleware := flight.CreateClientMiddleware(jar)
	middleware.Stream = func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
		next grpc.Streamer, opts ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		stream, err := next(metadata.AppendToOutgoingContext(jar.StartCall(ctx), "skein-reads-headers", "on"), desc, conn, method, opts...)
		if err != nil {
			return nil, err
		}
		return &headerReadingStream{ClientStream: stream, jar: jar.(flight.ClientHeadersMiddleware)}, nil
	}
	return []flight.ClientMiddleware{middleware}
}

// headerReadingStream passes its headers to a jar before it returns the first response. Only one goroutine may receive
// from it.
type headerReadingStream struct {
	grpc.ClientStream
	jar    flight.ClientHeadersMiddleware
	headed bool
}

// RecvMsg implements grpc.ClientStream.
func (s *headerReadingStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if !s.headed {
		s.headed = true
		headers, _ := s.Header() // RecvMsg reports any error
		s.jar.HeadersReceived(s.Context(), headers)
	}
	return err
}
