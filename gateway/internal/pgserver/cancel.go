package pgserver

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

// register gives a client the process id and the secret key by which its statements are cancelled.
// Ids are random, so that those of different gateways rarely collide.
func (s *Server) register(c *client, version uint32) {
	c.secret = make([]byte, 4)
	if version >= pgproto3.ProtocolVersion32 {
		c.secret = make([]byte, 32)
	}
	rand.Read(c.secret) // never fails: it aborts the process when the system has no randomness
	s.mu.Lock()
	defer s.mu.Unlock()
	for c.processID == 0 || s.clients[c.processID] != nil {
		var id [4]byte
		rand.Read(id[:])
		c.processID = binary.BigEndian.Uint32(id[:]) & math.MaxInt32
	}
	s.clients[c.processID] = c
}

// cancel serves a CancelRequest. The sender gets no reply.
func (s *Server) cancel(body []byte, host string) {
	var request pgproto3.CancelRequest
	if request.Decode(body) != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.clients[request.ProcessID]
	if c == nil || c.session == nil || subtle.ConstantTimeCompare(c.secret, request.SecretKey) != 1 {
		s.cfg.Logger.Info("a cancel request matches no connection of this gateway", "host", host)
		return
	}
	c.session.Cancel()
}

// Cancel implements backend.Connection.
func (c *client) Cancel() { c.session.Cancel() }

// Terminate implements backend.Connection.
func (c *client) Terminate(cause error) {
	c.end(cause)
	c.session.Refuse(cause)
	_ = c.socket.SetReadDeadline(time.Now()) // It fails only for a closed socket.
}

// termination returns the cause of Terminate, or nil.
func (c *client) termination() error {
	if cause := context.Cause(c.life); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}
