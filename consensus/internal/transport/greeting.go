package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"skein/consensus/internal/generation"
	"skein/internal/base/compat"
)

// Outcomes of Identify.
var (
	// ErrSilent says that a process accepts connections at the address and does not answer. It may be frozen.
	ErrSilent = errors.New("a process listens there, and does not answer")
	// ErrOtherCluster says that a node of another cluster answers.
	ErrOtherCluster = errors.New("a node of another cluster answers")
)

// Identify exchanges hellos with the node at an address, and returns its identity and generations. It sends the
// greeting, but not this node's address. The transport need not have been started.
func (t *Transport) Identify(ctx context.Context, address string, tell generation.Greeting) (generation.Report, error) {
	conn, err := t.open(ctx, address)
	if err != nil {
		return generation.Report{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	own := hello{Version: compat.Version, Cluster: t.cluster, Node: t.node, Alias: t.alias, Required: int(t.required.Load())}
	own.Generations, own.Leaving = tell.Vector, tell.Leaving
	peer, err := greet(conn, own, 0) // With TLS, this begins with the handshake.
	switch {
	case err != nil && ctx.Err() != nil:
		return generation.Report{}, ErrSilent
	case err != nil:
		return generation.Report{}, err
	case peer.Cluster != t.cluster:
		return generation.Report{}, fmt.Errorf("%w at %s", ErrOtherCluster, address)
	}
	return peer.report(), nil
}

func (h hello) report() generation.Report {
	return generation.Report{Node: h.Node, Address: h.Address, Caller: h.Caller, Removed: h.Removed, Confirmed: h.Confirmed, Vector: h.Generations}
}

// GenerationChecker compares this node's generations with those in its peers' hellos.
type GenerationChecker interface {
	// Vector returns the generations to send in a hello.
	Vector() generation.Vector
	// Confirmed reports whether the node has reached a quorum since its start.
	Confirmed() bool
	// Greeted receives the greeting of an incoming connection, before the answer is built.
	Greeted(generation.Greeting)
	// Check receives the vector that was sent to a dialed node, and that node's answer. An error refuses the
	// connection.
	Check(sent generation.Vector, peer generation.Report) error
}

// maxGreetings bounds the hellos that wait for the disk. Peers dial every second, so a stalled disk would otherwise use up
// the process's file descriptors.
const maxGreetings = 256

// passGreeting gives the generations in an incoming hello to the checker.
func (t *Transport) passGreeting(conn net.Conn, peer hello) error {
	if t.greetings.Add(1) > maxGreetings {
		t.greetings.Add(-1)
		// The peer must time out, because it takes a node that hangs up for one of release 0.1.
		if conn.SetReadDeadline(time.Now().Add(handshakeTimeout)) == nil {
			_, _ = conn.Read(make([]byte, 1))
		}
		return errRefused
	}
	defer t.greetings.Add(-1)
	t.checker.Greeted(generation.Greeting{Vector: peer.Generations, Leaving: peer.Leaving})
	return nil
}

// errHalted ends the connections of a halted transport.
var errHalted = errors.New("this node has halted its Raft traffic")

// Halt permanently ends all Raft traffic. The node's replicas then neither vote nor acknowledge entries.
func (t *Transport) Halt() { t.halted.Store(true) }
