package sessions

import (
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"

	"skein/e2e/internal/harness"
)

// balancer is a gRPC proxy for one client. It connects anew for each call, so a restart causes no transport errors.
type balancer struct {
	address  string
	gateways []string
	next     atomic.Int64 // the gateway of the next call, modulo their number
	stride   atomic.Int64 // is added to next for each call
	uploads  sync.WaitGroup
}

func startBalancer(t *testing.T, gateways []string) *balancer {
	b := &balancer{address: harness.FreePorts(t, 1)[0], gateways: gateways}
	server, listener := grpc.NewServer(grpc.UnknownServiceHandler(b.forward), grpc.WaitForHandlers(true)), harness.ListenAt(t, b.address)
	b.uploads.Go(func() { _ = server.Serve(listener) })
	t.Cleanup(func() {
		server.Stop()
		b.uploads.Wait()
	})
	return b
}

// forward passes each message on as the unknown fields of an empty one.
func (b *balancer) forward(_ any, client grpc.ServerStream) error {
	headers, _ := metadata.FromIncomingContext(client.Context())
	method, _ := grpc.MethodFromServerStream(client)
	conn, err := grpc.NewClient(b.gateways[int(b.next.Add(b.stride.Load()))%len(b.gateways)],
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUserAgent(strings.Join(headers["user-agent"], " ")))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	ctx := metadata.NewOutgoingContext(client.Context(), headers)
	gateway, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	b.uploads.Go(func() {
		_ = copyMessages(gateway.SendMsg, client.RecvMsg) // The gateway's status tells the outcome.
		_ = gateway.CloseSend()
	})
	if reply, _ := gateway.Header(); reply != nil {
		_ = client.SendHeader(reply)
	}
	err = copyMessages(client.SendMsg, gateway.RecvMsg)
	client.SetTrailer(gateway.Trailer())
	return err
}

func copyMessages(send, receive func(any) error) error {
	for {
		var m emptypb.Empty
		if err := receive(&m); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := send(&m); err != nil {
			return err
		}
	}
}
