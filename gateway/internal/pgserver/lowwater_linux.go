package pgserver

import (
	"net"
	"syscall"
)

// setLowWater sets how many bytes must have arrived for a TCP socket to count as readable.
func setLowWater(socket net.Conn, bytes int) {
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil { // These calls fail only for a closed socket, which the next read reports.
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, bytes) })
	}
}
