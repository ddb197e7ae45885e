package flightproto

import (
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow/flight"
	flightgen "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"skein/flightproto/internal/wire"
	"skein/internal/base/compat"
)

// Every call of a node carries its compatibility version in this header. A server returns
// its own in the same trailer of ListActions. Release 0.1 would ignore the header and
// run the request, so a Conn asks before the first call on each connection.
const (
	versionKey    = "skein-compatibility"
	versionMethod = "/arrow.flight.protocol.FlightService/ListActions"
)

var ownVersion = strconv.Itoa(compat.Version)

func versionIn(values []string) int {
	if len(values) > 0 {
		if version, err := strconv.Atoi(values[0]); err == nil {
			return version
		}
	}
	return compat.Unannounced
}

// CallerVersion returns the compatibility version of the node that makes a call.
func CallerVersion(ctx context.Context) int {
	if _, remote := peer.FromContext(ctx); !remote {
		return compat.Version
	}
	return versionIn(metadata.ValueFromIncomingContext(ctx, versionKey))
}

// announceVersion is the server's side of the version check.
func announceVersion(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	if info.FullMethod == versionMethod {
		stream.SetTrailer(metadata.Pairs(versionKey, ownVersion))
	}
	return handle(server, stream)
}

// versionCheck blocks the calls of a Conn to a worker whose compatibility version is not adjacent.
type versionCheck struct {
	address  string
	conn     *liveness
	verified atomic.Bool  // the present connection leads to a compatible worker
	other    atomic.Int64 // the worker's version if it was refused when last asked, else 0

	mu       sync.Mutex // orders the start of a watcher and close
	closed   bool
	watching sync.WaitGroup
}

// close waits for the watcher. The connection must be closed.
func (v *versionCheck) close() {
	v.mu.Lock()
	v.closed = true
	v.mu.Unlock()
	v.watching.Wait()
}

func (v *versionCheck) intercept(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if method != versionMethod && !v.verified.Load() {
		if err := v.verify(ctx); err != nil {
			return nil, err
		}
	}
	return open(metadata.AppendToOutgoingContext(ctx, versionKey, ownVersion), desc, cc, method, opts...)
}

func (v *versionCheck) verify(ctx context.Context) error {
	version, err := askVersion(ctx, v.conn)
	switch {
	case err != nil:
		if ctx.Err() == nil {
			v.other.Store(0)
		}
		return err
	case !compat.Adjacent(version):
		v.other.Store(int64(version))
		return wire.WithReason(wire.Unavailable, compat.Refusal("this node", map[string]int{v.name(): version}))
	}
	v.other.Store(0)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.closed && v.verified.CompareAndSwap(false, true) {
		v.watching.Go(func() { // Closing the Conn changes the state too.
			v.conn.WaitForStateChange(context.Background(), connectivity.Ready)
			v.verified.Store(false)
		})
	}
	return nil
}

func (v *versionCheck) name() string { return "the worker at " + v.address }

func askVersion(ctx context.Context, cc grpc.ClientConnInterface) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	list, err := flightgen.NewFlightServiceClient(cc).ListActions(ctx, &flight.Empty{})
	if err != nil {
		return 0, err
	}
	for err == nil {
		_, err = list.Recv()
	}
	values := list.Trailer().Get(versionKey)
	if len(values) == 0 && !errors.Is(err, io.EOF) && status.Code(err) != codes.Unimplemented {
		return 0, err
	}
	return versionIn(values), nil
}

// Incompatible returns an error that names the workers, among addresses, whose version was not adjacent at the last
// contact. It returns nil if there are none. own names the caller.
func (p *Pool) Incompatible(own string, addresses []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var found compat.Peers
	for _, address := range addresses {
		if c := p.conns[address]; c != nil && c.check != nil {
			if version := c.check.other.Load(); version != 0 {
				found.Add(c.check.name(), int(version))
			}
		}
	}
	return found.Err(own)
}

// Connect connects concurrently to the workers at addresses that were not reached yet, so that their first calls do not
// each wait for a handshake. Those calls report any failure.
func (p *Pool) Connect(ctx context.Context, addresses iter.Seq[string]) {
	var probes sync.WaitGroup
	defer probes.Wait()
	var asked []*Conn
	for address := range addresses {
		if c, err := p.Conn(address); err == nil && c.check != nil && !c.check.verified.Load() && !slices.Contains(asked, c) {
			asked = append(asked, c)
			probes.Go(func() { c.Probe(ctx) })
		}
	}
}

// Probe asks the worker for its compatibility version, unless that is known. Pool.Incompatible
// reports the outcome.
func (c *Conn) Probe(ctx context.Context) {
	if c.check != nil && !c.check.verified.Load() {
		_ = c.check.verify(ctx) // it records a mismatch, and other calls report other failures
	}
}
