package pgserver

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/sqlstate"
)

const (
	// flushBytes is the buffered size at which the output is flushed even if the client has not asked.
	flushBytes = 64 << 10
	// shutdownWriteTimeout is how long a write may take once the Server stops.
	shutdownWriteTimeout = 2 * time.Second
)

// buffers has the output buffers that are not in use. An idle connection holds none.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// output collects the messages for a client. Its first error is final.
type output struct {
	socket net.Conn
	life   context.Context // the client's
	buf    []byte          // whole messages
	pooled *[]byte         // where buf came from, or nil
	err    error
}

// reserve takes a buffer from the pool, unless the output has one.
func (o *output) reserve() {
	if o.buf == nil {
		o.pooled = buffers.Get().(*[]byte)
		o.buf = (*o.pooled)[:0]
	}
}

func (o *output) send(m pgproto3.BackendMessage) {
	o.reserve()
	if buf, err := m.Encode(o.buf); err == nil {
		o.buf = buf
	} else if o.err == nil {
		o.err = err
	}
}

func (o *output) flushIfFull() error {
	if len(o.buf) < flushBytes {
		return o.err
	}
	return o.write()
}

// flush sends all messages, and gives the buffer back.
func (o *output) flush() error {
	err := o.write()
	if o.pooled != nil && cap(o.buf) <= 8*flushBytes {
		*o.pooled = o.buf
		buffers.Put(o.pooled)
	}
	o.buf, o.pooled = nil, nil
	return err
}

func (o *output) write() error {
	if len(o.buf) > 0 && o.err == nil {
		if o.life.Err() != nil {
			o.limitWrite()
		}
		if _, err := o.socket.Write(o.buf); err != nil {
			o.err = sqlstate.New(sqlstate.QueryCanceled, "the client went away: %w", err)
			// A message may have been written in part, so nothing may follow it. TLS refuses further writes by itself.
			if _, secure := o.socket.(*tls.Conn); !secure {
				_ = o.socket.Close() // The write has already reported the error.
			}
		}
	}
	o.buf = o.buf[:0]
	return o.err
}

// limitWrite sets a deadline for the current or next write, so that a client that does not read cannot delay a
// shutdown.
func (o *output) limitWrite() {
	_ = o.socket.SetWriteDeadline(time.Now().Add(shutdownWriteTimeout)) // It fails only for a closed socket.
}
