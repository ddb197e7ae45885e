//go:build !linux

package usage

import "time"

// readThread reads the ordinary clock, because only Linux identifies a thread cheaply. Short waits then count as CPU time.
func readThread() reading { return reading{cpu: time.Since(began)} }
