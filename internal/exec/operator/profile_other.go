//go:build !linux

package operator

import "time"

// threadClock says that threads have no clock that can be read here.
const threadClock = false

func threadCPU() time.Duration { return 0 }

func threadID() int { return 0 }
