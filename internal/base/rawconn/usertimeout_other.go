//go:build !linux

package rawconn

import (
	"net"
	"time"
)

// setUserTimeout does nothing on systems without TCP_USER_TIMEOUT.
func setUserTimeout(*net.TCPConn, time.Duration) error { return nil }
