package metastore

import (
	"cmp"
	"time"

	"skein/internal/base/hlc"
)

// HoldLife is how long after its last poll a chain holds history. It outlasts a restart of the follower or the cluster.
const HoldLife = 10 * time.Minute

// HeldFrom returns the oldest timestamp at which the follower of an archive may still read, or 0 if there is none.
// Neither age nor VACUUM may discard the history that such a read needs.
func HeldFrom(s *MetaSnapshot, now uint64) (oldest uint64) {
	for _, c := range s.Chains {
		if c.Lost == "" && c.Held > 0 && hlc.TimeOf(now).Sub(time.UnixMicro(c.Polled)) < HoldLife {
			held := hlc.TimestampOf(time.UnixMicro(c.Held+1)) - 1
			oldest = min(cmp.Or(oldest, held), held)
		}
	}
	return oldest
}

// UnarchivedFrom is HeldFrom with the followers that have been silent for longer. Their history ends by age, but they
// may return before that, so it is the last to give way to disk space.
func UnarchivedFrom(s *MetaSnapshot) uint64 { return HeldFrom(s, 0) }
