package source

import (
	"syscall"
	"time"
)

func changeTime(s *syscall.Stat_t) int64 { return s.Ctimespec.Nano() }

// fileClock returns the earliest time that a write can now give a file, in Unix nanoseconds.
func fileClock() int64 { return time.Now().UnixNano() }
