package generation

import (
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/internal/proto/vitals"
)

// Tracker holds a node's own history, and those of its peers. It is safe for concurrent use.
type Tracker struct {
	node catalog.NodeID
	file File

	// known is copy-on-write, so readers never wait for the disk.
	known atomic.Pointer[Vector]
	// writing guards the following fields, and the replacement of known.
	writing sync.Mutex
	fence   *fence
	running bool // The last run in this node's history belongs to this process.
	dirty   bool // known has counts of peers that the file lacks.
	storing vitals.Stopwatch
}

// Open reads a node's tracker from its file.
func Open(node catalog.NodeID, file File) (*Tracker, error) {
	s, err := read(file)
	if err != nil {
		return nil, err
	}
	t := &Tracker{node: node, file: file, fence: s.Fence}
	known := Vector{node: nil} // An empty vector would be left out of a greeting.
	maps.Copy(known, s.Known)
	t.known.Store(&known)
	return t, nil
}

// Vector returns the current vector. The caller must not modify it.
func (t *Tracker) Vector() Vector { return *t.known.Load() }

// Advance makes the next generation durable. The node must have reached a quorum since its start.
func (t *Tracker) Advance(now time.Time) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	next := maps.Clone(t.Vector())
	if t.running {
		next[t.node] = next[t.node].continued()
	} else {
		next[t.node] = next[t.node].restarted(now.UnixMicro())
	}
	if err := t.store(next); err != nil {
		return err
	}
	t.known.Store(&next)
	t.running, t.dirty = true, false
	return nil
}

// Learn merges the later generations of a peer's vector, unless that vector contradicts this node's. A new run is
// durable when Learn returns. Counts are stored by the next Advance or Flush.
func (t *Tracker) Learn(told Vector) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	known := t.Vector()
	if _, contradicts := known.firstDiverged(told); contradicts || known[t.node].compare(told[t.node]) == behind {
		return nil
	}
	next, restarted := maps.Clone(known), false
	for node, history := range told {
		if known[node].compare(history) == behind {
			next[node], t.dirty = history, true
			restarted = restarted || history.last().Number > known[node].last().Number
		}
	}
	if t.known.Store(&next); !restarted {
		return nil
	}
	return t.flush()
}

// Flush makes the learned generations durable.
func (t *Tracker) Flush() error {
	t.writing.Lock()
	defer t.writing.Unlock()
	return t.flush()
}

func (t *Tracker) flush() error {
	if !t.dirty {
		return nil
	}
	err := t.store(t.Vector())
	t.dirty = err != nil
	return err
}

func (t *Tracker) store(known Vector) error {
	t.storing.Start()
	defer t.storing.Stop()
	return write(t.file, state{known, t.fence})
}

// PendingWrite returns the age of the write in progress, or 0. It never waits.
func (t *Tracker) PendingWrite() time.Duration { return t.storing.Pending() }

// Fence stores why the directory must not take part, so that the node does not vote after a restart while the peers
// that could detect it are down. The first reason is kept, except that any other reason replaces ErrCopy.
func (t *Tracker) Fence(reason error) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	for kind, sentinel := range kinds {
		if errors.Is(reason, sentinel) && (t.fence == nil || errors.Is(t.fence, ErrCopy) && sentinel != ErrCopy) {
			t.fence, t.dirty = &fence{Kind: kind, Message: reason.Error()}, true
		}
	}
	return t.flush()
}
