package pgserver

import (
	"bytes"
	"errors"
	"io"
	"os"
	"sync"
	"time"
)

const (
	// watchAfter is how long a connection may be busy before its socket is read in the background.
	watchAfter = 100 * time.Millisecond
	// maxAhead bounds what is read in the background.
	maxAhead = 32 << 20
)

// input reads a client's socket. When the connection has been busy for watchAfter, it reads ahead in the background.
// That detects a disconnected client, and lets a client send a long pipeline before it reads any answer. The background
// read ends when the socket is closed, at the latest.
type input struct {
	socket io.Reader
	gone   func() // is called when a background read fails
	timer  *time.Timer

	mu       sync.Mutex
	changed  sync.Cond
	ahead    bytes.Buffer
	err      error // of the background read
	reading  bool  // Read waits
	watching bool
}

func newInput(socket io.Reader, gone func()) *input {
	in := &input{socket: socket, gone: gone}
	in.changed.L = &in.mu
	in.timer = time.AfterFunc(watchAfter, in.watch)
	return in
}

func (in *input) Read(p []byte) (n int, err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for in.reading = true; in.watching && in.ahead.Len() == 0; {
		in.changed.Wait()
	}
	switch {
	case in.ahead.Len() > 0:
		if n, err = in.ahead.Read(p); in.ahead.Len() == 0 {
			in.ahead = bytes.Buffer{}
		}
	case in.err != nil:
		err = in.err
	default:
		in.mu.Unlock()
		n, err = in.socket.Read(p)
		in.mu.Lock()
	}
	in.reading = false
	in.timer.Reset(watchAfter)
	return n, err
}

// watch reads ahead until Read waits for it.
func (in *input) watch() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.reading || in.watching {
		return
	}
	chunk := make([]byte, 4096)
	for in.watching = true; !in.reading && in.err == nil && in.ahead.Len() < maxAhead; in.changed.Signal() {
		in.mu.Unlock()
		n, err := in.socket.Read(chunk)
		in.mu.Lock()
		in.ahead.Write(chunk[:n])
		if errors.Is(err, os.ErrDeadlineExceeded) { // Read will hit the deadline itself, unless it has been cleared by then.
			in.changed.Signal()
			break
		}
		in.err = err
		if err != nil {
			in.gone()
		}
	}
	in.watching = false
}

// failure returns the error of the background read, or nil.
func (in *input) failure() error {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.err
}
