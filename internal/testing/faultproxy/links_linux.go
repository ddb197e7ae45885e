package faultproxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"sync"
	"time"
)

// Links is a faulty network between the processes of this machine. Traffic from one process to another can be blocked
// or slowed, in either direction. Each process is reached through proxy listeners ("fronts"), which the others use as
// its addresses. Links is safe for concurrent use.
type Links struct {
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu        sync.Mutex
	changed   chan struct{} // closed when a state changes
	processes map[string]int
	states    map[direction]linkState
	fronts    []net.Listener
	carried   map[*carrier]struct{}
}

// direction names the sender and the receiver of bytes.
type direction struct{ from, to string }

type linkState struct {
	cut   bool
	delay time.Duration // of every read of up to linkChunk bytes
}

// carrier is one proxied connection.
type carrier struct {
	direction // from the process that opened it
	front     net.Conn
	back      net.Conn // nil until it is dialled
}

// linkChunk is how many bytes are carried at a time.
const linkChunk = 32 << 10

// NewLinks returns links between no processes. The caller closes them.
func NewLinks() *Links {
	l := &Links{
		changed: make(chan struct{}), processes: map[string]int{}, states: map[direction]linkState{}, carried: map[*carrier]struct{}{},
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// Know maps a name to a process id, replacing any earlier one.
func (l *Links) Know(name string, pid int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.processes[name] = pid
}

// Serve proxies the connections of a listener to the named process at address. It takes ownership of the listener.
func (l *Links) Serve(front net.Listener, name, address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fronts = append(l.fronts, front)
	l.tasks.Go(func() {
		for {
			conn, err := front.Accept()
			if err != nil {
				return
			}
			l.tasks.Go(func() { l.carry(conn, name, address) })
		}
	})
}

// Cut holds back what one process sends another.
func (l *Links) Cut(from, to string) {
	l.change(func() { l.states[direction{from, to}] = linkState{cut: true} })
}

// Slow delays what one process sends another, 32 KiB at a time.
func (l *Links) Slow(from, to string, delay time.Duration) {
	l.change(func() { l.states[direction{from, to}] = linkState{delay: delay} })
}

// Mend restores the traffic from one process to another, starting with the bytes that were held back.
func (l *Links) Mend(from, to string) {
	l.change(func() { delete(l.states, direction{from, to}) })
}

// Break ends the connections between two processes.
func (l *Links) Break(a, b string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.carried {
		if c.direction == (direction{a, b}) || c.direction == (direction{b, a}) {
			c.close()
		}
	}
}

func (l *Links) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	close(l.changed)
	l.changed = make(chan struct{})
}

// Close ends all connections and waits for them.
func (l *Links) Close() error {
	l.cancel()
	l.mu.Lock()
	var errs []error
	for _, front := range l.fronts {
		errs = append(errs, front.Close())
	}
	for c := range l.carried {
		c.close()
	}
	l.mu.Unlock()
	l.tasks.Wait()
	return errors.Join(errs...)
}

// close ends both connections, which a task may be closing as well. The caller
// holds the links' lock.
func (c *carrier) close() {
	_ = c.front.Close()
	if c.back != nil {
		_ = c.back.Close()
	}
}

// carry proxies a connection once both directions are open, as a TCP handshake requires.
func (l *Links) carry(front net.Conn, name, address string) {
	from := l.opener(front)
	c := &carrier{direction: direction{from, name}, front: front}
	l.mu.Lock()
	l.carried[c] = struct{}{}
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.carried, c)
		c.close()
	}()
	if l.pass(direction{from, name}) != nil || l.pass(direction{name, from}) != nil {
		return
	}
	back, err := net.Dial("tcp", address)
	if err != nil {
		return // as if nobody listened
	}
	l.mu.Lock()
	c.back = back
	over := l.ctx.Err() != nil
	l.mu.Unlock()
	if over {
		return
	}
	var ways sync.WaitGroup
	ways.Go(func() { l.copy(back, front, direction{from, name}) })
	ways.Go(func() { l.copy(front, back, direction{name, from}) })
	ways.Wait()
}

// opener names the process that has opened a connection, "" for one that is not
// known.
func (l *Links) opener(conn net.Conn) string {
	l.mu.Lock()
	processes := maps.Clone(l.processes)
	l.mu.Unlock()
	socket, found := peerSocket(conn)
	for name, pid := range processes {
		if found && ownsSocket(pid, socket) {
			return name
		}
	}
	return ""
}

// copy carries one direction to its end.
func (l *Links) copy(to, from net.Conn, way direction) {
	buffer := make([]byte, linkChunk)
	for {
		n, err := from.Read(buffer)
		if l.pass(way) != nil {
			return
		}
		if _, failed := to.Write(buffer[:n]); failed != nil {
			err = failed
		}
		if errors.Is(err, io.EOF) {
			if half, ok := to.(*net.TCPConn); ok && half.CloseWrite() == nil {
				return
			}
		}
		if err != nil {
			_ = to.Close() // the other direction is over as well
			_ = from.Close()
			return
		}
	}
}

// pass waits while a direction is blocked. It fails when the links are closed.
func (l *Links) pass(way direction) error {
	for {
		l.mu.Lock()
		state, changed := l.states[way], l.changed
		l.mu.Unlock()
		if !state.cut {
			hold(l.ctx, state.delay)
			return l.ctx.Err()
		}
		select {
		case <-changed:
		case <-l.ctx.Done():
			return fmt.Errorf("carrying from %q to %q: %w", way.from, way.to, l.ctx.Err())
		}
	}
}
