package flightproto

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	flightgen "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
)

var doActionInfo = &grpc.StreamServerInfo{FullMethod: "/" + flightgen.FlightService_ServiceDesc.ServiceName + "/DoAction", IsServerStream: true}

// runsOnCaller reports whether a worker in this process runs an action on the caller's goroutine. A short transaction
// makes about ten of these calls, and a goroutine with two channels would cost as much as their work.
func runsOnCaller(action string) bool { return action == ActionTransact || action == ActionLock }

// doAction is a DoAction on the caller's goroutine. After a cancellation, it returns only when the handler has.
func (c *localConn) doAction(ctx context.Context, action *flight.Action, take func(result []byte) error) error {
	if c.life.Err() != nil {
		return errClosing
	}
	if err := ctx.Err(); err != nil {
		return asStatus(err)
	}
	l, began := c.to, time.Now()
	ctx = l.stats.TagRPC(remoteContext{ctx}, &stats.RPCTagInfo{FullMethodName: doActionInfo.FullMethod})
	l.stats.HandleRPC(ctx, &stats.InPayload{Length: len(action.GetBody()), WireLength: len(action.GetBody())})
	stream := &actionResults{ctx: ctx, stats: l.stats, take: take}
	err := asStatus(l.intercept(l.service, stream, doActionInfo, func(any, grpc.ServerStream) error { return l.service.DoAction(action, stream) }))
	l.stats.HandleRPC(ctx, &stats.End{BeginTime: began, EndTime: time.Now(), Error: err})
	return err
}

// actionResults is the handler's end of such a call. A worker's DoAction uses only these two methods of its stream.
type actionResults struct {
	grpc.ServerStream
	ctx   context.Context
	stats stats.Handler
	take  func(result []byte) error
}

func (r *actionResults) Context() context.Context { return r.ctx }

func (r *actionResults) Send(result *flight.Result) error {
	r.stats.HandleRPC(r.ctx, &stats.OutPayload{Length: len(result.GetBody()), WireLength: len(result.GetBody())})
	return r.take(result.GetBody())
}
