//go:build !linux || race

package rawconn

import "net"

// wrap returns the connection unchanged. The race detector needs to see the system calls.
func wrap(conn *net.TCPConn) net.Conn { return conn }
