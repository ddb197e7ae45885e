package checker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/proto/consistency"
)

const (
	// maxPins bounds the comparisons that have begun on a node and have not asked for their checksums yet.
	maxPins = 256
	// pinLife is how long a pin waits for a coordinator that may have died.
	pinLife = time.Minute
	// entryTimeout is how long a lagging replica has to apply a comparison's log entry.
	entryTimeout = 10 * time.Second
)

// Pinned is a replica's state at one log index.
type Pinned interface {
	Applied() uint64
	Sum(ctx context.Context, pace func(ctx context.Context, bytes int) error) (consistency.State, error)
	Release()
}

// Pins holds the states that a node's replicas have pinned for comparisons. It is safe for concurrent use, and the zero
// value is ready.
type Pins struct {
	mu     sync.Mutex
	pins   map[pinKey]*pin
	closed bool
}

type pinKey struct {
	group catalog.TabletID
	check uint64
}

type pin struct {
	state   Pinned
	current func() (Pinned, error) // nil once the entry is applied
	reached chan struct{}          // closed then
	expiry  *time.Timer
}

var errNoPin = errors.New("the replica no longer has the state that it had pinned")

// Begin pins the result of current, which must not block, and returns its log index.
func (p *Pins) Begin(group catalog.TabletID, check uint64, current func() (Pinned, error)) (uint64, error) {
	state, err := current()
	if err != nil {
		return 0, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := pinKey{group, check}
	if p.closed || len(p.pins) >= maxPins || p.pins[key] != nil {
		state.Release()
		return 0, fmt.Errorf("the worker is stopping, or has %d comparisons in progress", maxPins)
	}
	if p.pins == nil {
		p.pins = map[pinKey]*pin{}
	}
	expiry := time.AfterFunc(pinLife, func() { p.Abandon(group, check) })
	p.pins[key] = &pin{state: state, current: current, reached: make(chan struct{}), expiry: expiry}
	return state.Applied(), nil
}

// Reached moves a pin to the current state. A state machine calls it directly after a comparison's log entry. An entry
// that is repeated, or replayed after a restart, has no effect.
func (p *Pins) Reached(group catalog.TabletID, check uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.pins[pinKey{group, check}]
	if held == nil || held.current == nil {
		return
	}
	if state, err := held.current(); err == nil { // Otherwise the replica has stopped, and Take fails.
		held.state.Release()
		held.state, held.current = state, nil
		close(held.reached)
	}
}

// Take ends a pin and returns its state, which the caller must release. With atEntry, it first waits for Reached.
func (p *Pins) Take(ctx context.Context, group catalog.TabletID, check uint64, atEntry bool) (Pinned, error) {
	defer p.Abandon(group, check)
	key := pinKey{group, check}
	p.mu.Lock()
	held := p.pins[key]
	p.mu.Unlock()
	if held != nil && atEntry {
		select {
		case <-held.reached:
		case <-time.After(entryTimeout):
			return nil, errors.New("the replica is behind the others")
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	if state := p.remove(key); state != nil {
		return state, nil
	}
	return nil, errNoPin
}

// Abandon releases a pin, if it exists.
func (p *Pins) Abandon(group catalog.TabletID, check uint64) {
	if state := p.remove(pinKey{group, check}); state != nil {
		state.Release()
	}
}

func (p *Pins) remove(key pinKey) Pinned {
	p.mu.Lock()
	defer p.mu.Unlock()
	held := p.pins[key]
	if held == nil {
		return nil
	}
	delete(p.pins, key)
	held.expiry.Stop()
	return held.state
}

// Close releases all pins, and refuses new ones.
func (p *Pins) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, held := range p.pins {
		held.expiry.Stop()
		held.state.Release()
	}
	p.pins, p.closed = nil, true
}
