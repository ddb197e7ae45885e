package callheader

import (
	"context"
	"slices"

	"google.golang.org/grpc"
)

// Registrar returns a registrar whose services have a Reply in every call. Unlike an
// interceptor, it needs no option on the gRPC server.
func Registrar(to grpc.ServiceRegistrar) grpc.ServiceRegistrar { return registrar{to} }

type registrar struct{ to grpc.ServiceRegistrar }

func (r registrar) RegisterService(desc *grpc.ServiceDesc, service any) {
	wrapped := *desc
	wrapped.Methods, wrapped.Streams = slices.Clone(desc.Methods), slices.Clone(desc.Streams)
	for i, m := range desc.Methods {
		wrapped.Methods[i].Handler = func(server any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
			return Unary(ctx, nil, func(ctx context.Context, _ any) (any, error) { return m.Handler(server, ctx, decode, intercept) })
		}
	}
	for i, s := range desc.Streams {
		wrapped.Streams[i].Handler = func(server any, stream grpc.ServerStream) error { return Stream(server, stream, s.Handler) }
	}
	r.to.RegisterService(&wrapped, service)
}
