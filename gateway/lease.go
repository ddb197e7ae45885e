package gateway

import (
	"context"
	"net/url"
	"path"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"skein/flightproto"
	"skein/gateway/internal/caller"
	"skein/internal/files/frames"
	"skein/sqlstate"
)

// Lease returns the options of a gRPC server that serves one client on this machine. Relative file names
// then start at the directory in the header flightproto.DirectoryHeader. A call fails if check does.
// end ends the client's sessions and queries. Call it after that server has stopped.
func (g *Server) Lease(check func() error) (_ []grpc.ServerOption, end func()) {
	lease := new(caller.Lease)
	admit := func(ctx context.Context) (context.Context, error) {
		directory, err := workingDirectory(ctx)
		if err == nil {
			err = check()
		}
		if err != nil {
			return nil, flightproto.ToStatus(err)
		}
		return caller.WithLocal(ctx, caller.Local{Lease: lease, Directory: directory, Frames: frameSocket(ctx)}), nil
	}
	return []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			ctx, err := admit(ctx)
			if err != nil {
				return nil, err
			}
			return handle(ctx, request)
		}),
		grpc.ChainStreamInterceptor(func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			ctx, err := admit(stream.Context())
			if err != nil {
				return err
			}
			return handle(server, leasedStream{stream, ctx})
		}),
	}, lease.End
}

func workingDirectory(ctx context.Context) (string, error) {
	values := metadata.ValueFromIncomingContext(ctx, flightproto.DirectoryHeader)
	if len(values) == 0 {
		return "", nil
	}
	last := values[len(values)-1] // ADBC appends to a header that is set again.
	directory, err := url.PathUnescape(last)
	if err != nil || !path.IsAbs(directory) {
		return "", sqlstate.New(sqlstate.InvalidParameter, "the header %s is %q, but must be an absolute path with percent-encoding", flightproto.DirectoryHeader, last)
	}
	return directory, nil
}

// frameSocket returns the socket beside the one that has received a call, or "" if that is not a Unix socket.
func frameSocket(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok && p.LocalAddr != nil && p.LocalAddr.Network() == "unix" {
		return frames.SocketOf(p.LocalAddr.String())
	}
	return ""
}

type leasedStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s leasedStream) Context() context.Context { return s.ctx }
