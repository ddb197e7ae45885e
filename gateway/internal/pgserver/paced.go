package pgserver

import (
	"net"
	"sync/atomic"
	"time"
)

// paceLowWater is more than a client that sends row by row sends during a pause.
const paceLowWater = 64 << 10

// pacedSocket is a client's socket, below TLS. Some drivers send each row of a pipeline in its own packet, and waking up for
// each costs more than writing the row. So a read can pause if the one before has emptied the socket.
type pacedSocket struct {
	net.Conn
	pause   atomic.Int64 // a time.Duration, or 0 for none
	emptied bool
}

func (s *pacedSocket) Read(p []byte) (int, error) {
	if pause := time.Duration(s.pause.Load()); s.emptied && pause > 0 {
		setLowWater(s.Conn, paceLowWater) // Each packet would otherwise wake the runtime's poller.
		time.Sleep(pause)
		setLowWater(s.Conn, 1)
	}
	n, err := s.Conn.Read(p)
	s.emptied = n < len(p)
	return n, err
}
