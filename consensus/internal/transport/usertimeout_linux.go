package transport

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// setUserTimeout has a connection end when nothing that was sent on it is acknowledged
// for silenceTime. Without it the system goes on sending for a quarter of an hour,
// with pauses of up to two minutes, and so notices late that a network is back.
func setUserTimeout(_, _ string, conn syscall.RawConn) error {
	var failed error
	err := conn.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(userTimeout.Milliseconds()))
	})
	if err != nil {
		return err
	}
	return failed
}
