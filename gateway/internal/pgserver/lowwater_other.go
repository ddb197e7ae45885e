//go:build !linux

package pgserver

import "net"

// setLowWater does nothing, because only Linux is known to signal the data that has arrived when the mark is lowered.
func setLowWater(net.Conn, int) {}
