package routing

import (
	"time"

	"skein/catalog"
)

// A tablet is hot for hotFor after hotReads of its reads have met other work, each within a second of the last. Rarer reads
// would each pay for a follower's barrier and cold cache. hotFor spans several reports of the workers.
const (
	hotReads = 32
	hotFor   = 5 * time.Second
)

// heat is a direct-mapped table of the tablets that are read often.
type heat [1024]tabletHeat

type tabletHeat struct {
	tablet         catalog.TabletID
	reads          int
	last, hotUntil time.Time
}

// touch notes a read, and reports whether its tablet is hot.
func (h *heat) touch(tablet catalog.TabletID, contended bool, now time.Time) bool {
	t := &h[tablet%catalog.TabletID(len(h))]
	if t.tablet != tablet {
		if now.Before(t.hotUntil) {
			return false
		}
		*t = tabletHeat{tablet: tablet}
	}
	if contended {
		if now.Sub(t.last) > time.Second {
			t.reads = 0
		}
		t.last = now
		t.reads++
		if t.reads >= hotReads {
			t.hotUntil = now.Add(hotFor)
		}
	}
	return now.Before(t.hotUntil)
}
