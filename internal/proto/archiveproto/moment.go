package archiveproto

import (
	"time"

	"skein/internal/base/hlc"
)

// MomentOf returns the first moment that includes a commit timestamp.
func MomentOf(timestamp uint64) int64 { return hlc.TimeOf(timestamp).UnixMicro() }

// TimestampOf returns the last commit timestamp that a moment includes.
func TimestampOf(moment int64) uint64 { return hlc.TimestampOf(time.UnixMicro(moment+1)) - 1 }
