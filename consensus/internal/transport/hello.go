package transport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/generation"
	"skein/internal/base/compat"
	"skein/internal/metastore"
)

// hello is the first frame of a connection in each direction. Its form is the same in all
// releases that have one, and unknown fields are ignored.
type hello struct {
	Version int            `json:"version"` // compat.Version
	Cluster uint64         `json:"cluster"` // DeploymentID
	Node    catalog.NodeID `json:"node"`
	Alias   catalog.NodeID `json:"alias,omitempty"` // see AddressBook.SetAlias
	// Address is the node's Raft address, so that a peer whose metadata lacks the node can still answer it.
	Address string `json:"address,omitempty"`
	// Required is the oldest version that the cluster admits, as far as the node knows.
	Required int `json:"required,omitempty"`
	// Removed and Lost are set in an answer that refuses the caller. Lost means that a
	// recovery has removed it.
	Removed bool `json:"removed,omitempty"`
	Lost    bool `json:"lost,omitempty"`
	// Generations is the node's vector. In an answer, Caller is the caller's address in the answering node's metadata.
	Generations generation.Vector `json:"generations,omitempty"`
	Caller      string            `json:"caller,omitempty"`
	Leaving     bool              `json:"leaving,omitempty"`   // see generation.Greeting
	Confirmed   bool              `json:"confirmed,omitempty"` // see generation.Report
}

// greetTimeout bounds Greet, and the connection of a removed node.
const greetTimeout = time.Second

// errRefused ends a connection whose refusal was logged already.
var errRefused = errors.New("the peer is refused")

func (t *Transport) hello() hello {
	h := hello{Version: compat.Version, Cluster: t.cluster, Node: t.node, Alias: t.alias, Address: t.book.Address(t.node), Required: int(t.required.Load())}
	if t.checker != nil {
		h.Generations, h.Confirmed = t.checker.Vector(), t.checker.Confirmed()
	}
	return h
}

// Require refuses new connections with peers that are older than a version.
func (t *Transport) Require(version int) { t.required.Store(int64(version)) }

// checkVersion refuses a peer that this node cannot work with.
func (t *Transport) checkVersion(address string, peer hello) error {
	if cluster := (compat.Cluster{Required: max(t.hello().Required, peer.Required)}); !cluster.WorksWith(peer.Version) {
		return t.mismatch(address, peer.Version)
	}
	t.others.Remove(t.book.describe(address))
	if err := (compat.Cluster{Required: peer.Required}).Admit(t.name(), compat.Version); err != nil {
		if t.outdated != nil {
			t.outdated(err)
		}
		return err
	}
	if err := (compat.Cluster{Required: t.hello().Required}).Admit(t.book.describe(address), peer.Version); err != nil {
		return err
	}
	return nil
}

func sendHello(conn net.Conn, h hello) error {
	payload, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return (&connection{conn: conn}).send(frameHello, len(payload), func(to []byte) (int, error) { return copy(to, payload), nil })
}

// admit answers the hello of an accepted connection and returns the peer. certified is the
// node in the peer's certificate, 0 without TLS and for a shared one.
func (t *Transport) admit(conn net.Conn, certified catalog.NodeID) (catalog.NodeID, error) {
	if certified != 0 && t.book.isRevoked(certified) { // A removed node may stay connected only long enough to read its refusal.
		defer time.AfterFunc(greetTimeout, func() { _ = conn.Close() }).Stop()
	}
	var buffer []byte
	kind, payload, err := readFrame(conn, &buffer)
	if err != nil {
		return 0, err
	}
	if kind != frameHello {
		// Of such frames, only a batch names its sender.
		if batch := (raftpb.MessageBatch{}); kind == frameBatch && batch.Unmarshal(payload) == nil {
			if address := t.book.addressOf(batch.SourceAddress); address != "" {
				return 0, errors.Join(errRefused, t.mismatch(address, compat.Unannounced))
			}
		}
		return 0, errors.New("it does not announce its compatibility version")
	}
	var peer hello
	if err := json.Unmarshal(payload, &peer); err != nil {
		return 0, fmt.Errorf("decoding its hello: %w", err)
	}
	if certified != 0 {
		peer.Node = t.book.certifiedNode(certified, peer)
	}
	answer := t.hello()
	if peer.Cluster != answer.Cluster {
		answer.Generations = nil
		return 0, errors.Join(errors.New("it belongs to another cluster"), sendHello(conn, answer))
	}
	if t.halted.Load() {
		return 0, errRefused
	}
	answer.Caller = t.book.Registered(peer.Node)
	answer.Lost = t.book.IsLost(peer.Node)
	answer.Removed = answer.Lost || t.certs != nil && t.book.isRemoved(peer.Node)
	if t.checker != nil && !answer.Removed {
		if err := t.passGreeting(conn, peer); err != nil {
			return 0, err
		}
		answer.Generations = t.checker.Vector()
	}
	if err := sendHello(conn, answer); err != nil {
		return 0, err
	}
	if answer.Removed {
		t.log.Warn("refused a Raft connection of a removed node", "from", conn.RemoteAddr().String(), "peer", uint64(peer.Node))
		return 0, errRefused
	}
	address := t.book.addressOf(t.book.Target(peer.Node))
	if err := t.checkVersion(cmp.Or(address, conn.RemoteAddr().String()), peer); err != nil {
		return 0, errors.Join(errRefused, err)
	}
	if peer.Address != "" {
		t.book.setIfUnknown(peer.Node, peer.Address)
	}
	return peer.Node, nil
}

// connect dials a node and exchanges hellos. It fails unless the two may work together.
func (t *Transport) connect(ctx context.Context, address string) (*connection, error) {
	if t.halted.Load() {
		return nil, errHalted
	}
	own := t.hello()
	conn, peer, err := t.exchange(ctx, address, own, 0)
	if hungUp(err) {
		// Release 0.1 hangs up at a hello, but so does a process that exits. Only the
		// release keeps a silent connection open first.
		if conn, peer, err = t.exchange(ctx, address, own, probeWait); hungUp(err) {
			return nil, t.mismatch(address, compat.Unannounced)
		}
	}
	if err != nil {
		t.others.Remove(t.book.describe(address))
		return nil, err
	}
	if err := t.checkAnswer(address, own, peer); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &connection{conn: conn, peer: peer.Node}, nil
}

// checkAnswer returns an error if the hello of a dialed node rules out the connection.
func (t *Transport) checkAnswer(address string, own, peer hello) error {
	switch expected := t.book.NodesAt(address); {
	case peer.Cluster != t.cluster:
		return fmt.Errorf("%w at %s", ErrOtherCluster, address)
	case t.book.IsLost(peer.Node):
		return fmt.Errorf("node %d answers at %s, but a recovery has removed it", peer.Node, address)
	case !peer.Removed && len(expected) > 0 && !slices.Contains(expected, peer.Node): // A DNS name may still resolve to a reused IP address.
		return fmt.Errorf("node %d answers at %s, where nodes %v should be", peer.Node, address, expected)
	}
	if t.checker != nil {
		if err := t.checker.Check(own.Generations, peer.report()); err != nil {
			return err
		}
	}
	if peer.Removed {
		if peer.Lost && t.declaredLost != nil {
			t.declaredLost(peer.Node)
		}
		return fmt.Errorf("node %d says that this node was removed", peer.Node)
	}
	return t.checkVersion(address, peer)
}

// errUnanswered marks a failure to read the answer to a hello.
var errUnanswered = errors.New("the node does not answer the hello")

func hungUp(err error) bool {
	return errors.Is(err, errUnanswered) && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET))
}

// exchange dials, stays silent for a time, sends the hello and reads the answer.
func (t *Transport) exchange(ctx context.Context, address string, own hello, silence time.Duration) (_ net.Conn, peer hello, err error) {
	conn, err := t.dial(ctx, address)
	if err != nil {
		return nil, peer, err
	}
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // interrupts the reads
	peer, err = greet(conn, own, silence)
	if !stop() {
		return nil, peer, fmt.Errorf("%w: %w", errUnanswered, ctx.Err())
	}
	if err != nil {
		_ = conn.Close() // err has the cause
		return nil, peer, err
	}
	return conn, peer, nil
}

func greet(conn net.Conn, own hello, silence time.Duration) (peer hello, err error) {
	if silence > 0 {
		if err := conn.SetReadDeadline(time.Now().Add(silence)); err != nil {
			return peer, err
		}
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return peer, errors.Join(errors.New("the node ends connections before the hello"), err)
		}
	}
	if err := sendHello(conn, own); err != nil {
		return peer, err
	}
	var buffer []byte
	kind, payload, err := readFrame(conn, &buffer)
	switch {
	case err != nil:
		return peer, fmt.Errorf("%w: %w", errUnanswered, err)
	case kind != frameHello:
		return peer, fmt.Errorf("the node answers the hello with a frame of kind %d", kind)
	}
	if err := json.Unmarshal(payload, &peer); err != nil {
		return peer, fmt.Errorf("decoding the answer to the hello: %w", err)
	}
	return peer, conn.SetReadDeadline(time.Time{})
}

// mismatch records that the node at an address has an incompatible version, and returns the refusal.
func (t *Transport) mismatch(address string, version int) error {
	name := t.book.describe(address)
	err := compat.Refusal(t.name(), map[string]int{name: version})
	if t.others.Add(name, version) {
		t.log.Error("refusing a worker of an incompatible release", "error", err)
	}
	return err
}

func (t *Transport) name() string { return fmt.Sprintf("worker %d", t.node) }

// Incompatible names the nodes that had an incompatible version at the last
// contact. It returns nil if there are none.
func (t *Transport) Incompatible() error { return t.others.Err(t.name()) }

// Greet exchanges hellos with all other nodes that answer within greetTimeout. A starting node thus detects
// incompatible peers, and its own removal by a recovery.
func (t *Transport) Greet(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, address := range t.book.addressesBesides(t.node) {
		all.Go(func() {
			if conn, err := t.connect(ctx, address); err == nil { // links report the failures
				conn.Close()
			}
		})
	}
	all.Wait()
}

// absentTimeout bounds Absent.
const absentTimeout = 2 * time.Second

// Absent exchanges hellos with other nodes, and lists those that do not answer within absentTimeout.
func (t *Transport) Absent(ctx context.Context, nodes []metastore.NodeInfo) (absent []catalog.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, absentTimeout)
	defer cancel()
	answers := make([]bool, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		answers[i] = n.ID == t.node
		if answers[i] {
			continue
		}
		all.Go(func() {
			if conn, err := t.connect(ctx, n.RaftAddress); err == nil {
				answers[i] = conn.peer == n.ID
				conn.Close()
			}
		})
	}
	all.Wait()
	for i, n := range nodes {
		if !answers[i] {
			absent = append(absent, n.ID)
		}
	}
	return absent
}
