package app

import (
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/sqlstate"
)

// refuseMisdirected refuses the calls that are meant for another node. The listener must be a closableListener.
//
// Until a new node has the metadata, its callers intend the node that it replaces. A cached DNS name may also lead to
// an IP address that this worker has taken over. gRPC would keep that connection, and a shared certificate does not
// distinguish workers, so the worker closes it.
func refuseMisdirected(node *consensus.Node, own string) grpc.ServerOption {
	return grpc.ChainStreamInterceptor(func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if _, known := node.Meta().Local().Node(node.ID()); !known {
			return bootstrapping()
		}
		dialed := metadata.ValueFromIncomingContext(stream.Context(), ":authority")
		if len(dialed) != 1 || dialed[0] == own {
			return handle(server, stream)
		}
		meant := node.Meta().Local().NodeAt(dialed[0])
		if meant == 0 || meant == node.ID() {
			return handle(server, stream)
		}
		if from, ok := peer.FromContext(stream.Context()); ok {
			if caller, ok := from.Addr.(callerAddress); ok {
				_ = caller.conn.Close() // The caller dials again.
			}
		}
		return misdirected(node.ID(), dialed[0], meant)
	})
}

// refuseAtForeignAddress refuses all calls while the metadata has another node at this worker's address. Gateways would
// mistake the worker for that node, and wait for replicas that it does not have.
func refuseAtForeignAddress(node *consensus.Node, own string) grpc.ServerOption {
	return grpc.ChainStreamInterceptor(func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if !node.Ready() { // The node has not registered its address yet.
			if meant := node.Meta().Local().NodeAt(own); meant != 0 && meant != node.ID() {
				return misdirected(node.ID(), own, meant)
			}
		}
		return handle(server, stream)
	})
}

func misdirected(node catalog.NodeID, address string, meant catalog.NodeID) error {
	return flightproto.ToStatus(flightproto.WithReason(flightproto.Unavailable,
		sqlstate.New(sqlstate.ConnectionFailure, "node %d answers at %s, where node %d should be", node, address, meant)))
}

// closableListener lets a gRPC handler close its connection, which it finds through the peer's address.
type closableListener struct{ net.Listener }

func (l closableListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return hangUpConn{conn}, nil
}

type hangUpConn struct{ net.Conn }

func (c hangUpConn) RemoteAddr() net.Addr { return callerAddress{c.Conn.RemoteAddr(), c.Conn} }

type callerAddress struct {
	net.Addr
	conn net.Conn
}
