package pgserver

import (
	"net"
	"sync/atomic"
	"time"
)

const (
	// pacePause is how long a paced socket lets data gather.
	pacePause = time.Millisecond
	// paceLowWater is more than a client that sends row by row sends during a pause.
	paceLowWater = 32 << 10
)

// pacedSocket is a client's socket, below TLS. Some drivers send each row of a pipeline in its own packet, and waking up for
// each costs more than writing the row. So while paced is set, a read pauses if the one before has emptied the socket.
type pacedSocket struct {
	net.Conn
	paced   atomic.Bool
	emptied bool
}

func (s *pacedSocket) Read(p []byte) (int, error) {
	if s.emptied && s.paced.Load() {
		setLowWater(s.Conn, paceLowWater) // Each packet would otherwise wake the runtime's poller.
		time.Sleep(pacePause)
		setLowWater(s.Conn, 1)
	}
	n, err := s.Conn.Read(p)
	s.emptied = n < len(p)
	return n, err
}
