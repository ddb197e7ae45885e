package caller

import (
	"context"
	"sync"
)

// Lease releases a client's sessions, transactions and queries when the client's process ends. Only the clients of an
// embedded server have a Lease. It is safe for concurrent use, and a nil Lease holds nothing.
type Lease struct {
	mu    sync.Mutex
	held  map[any]func()
	ended bool
}

// Hold registers release under a key, for End to call. After End, Hold calls release at once.
func (l *Lease) Hold(key any, release func()) {
	if l == nil {
		return
	}
	l.mu.Lock()
	ended := l.ended
	if !ended {
		if l.held == nil {
			l.held = map[any]func(){}
		}
		l.held[key] = release
	}
	l.mu.Unlock()
	if ended {
		release()
	}
}

// Forget undoes Hold.
func (l *Lease) Forget(key any) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.held, key)
}

// End releases all that the Lease holds.
func (l *Lease) End() {
	l.mu.Lock()
	held := l.held
	l.held, l.ended = nil, true
	l.mu.Unlock()
	for _, release := range held {
		release()
	}
}

// Local describes a client on the gateway's machine. It is zero for all others.
type Local struct {
	Lease *Lease
	// Directory is the client's current directory, or "" if the client did not send it.
	Directory string
	// Frames is the Unix socket at which the client may offer data frames.
	Frames string
}

type localKey struct{}

// WithLocal returns the context for a request of a local client.
func WithLocal(ctx context.Context, l Local) context.Context {
	return context.WithValue(ctx, localKey{}, l)
}

// LocalOf returns what WithLocal has put into a context.
func LocalOf(ctx context.Context) Local {
	l, _ := ctx.Value(localKey{}).(Local)
	return l
}
