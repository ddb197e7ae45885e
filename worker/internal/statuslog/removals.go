package statuslog

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/retention"
)

// removals remembers the replicas that have left last.
type removals struct {
	recent    []removal // oldest first
	forgotten uint64    // the sequence number of the last removal before those
}

type removal struct {
	tablet   catalog.TabletID
	sequence uint64
}

func (r *removals) add(tablet catalog.TabletID, sequence uint64) {
	r.recent = append(r.recent, removal{tablet, sequence})
	if len(r.recent) > retention.RemovedReplicas {
		r.forgotten, r.recent = r.recent[0].sequence, r.recent[1:]
	}
}

// after returns the tablets that have left after a sequence number, in order, and reports whether those are all.
func (r *removals) after(sequence uint64) (tablets []catalog.TabletID, complete bool) {
	for i := len(r.recent) - 1; i >= 0 && r.recent[i].sequence > sequence; i-- {
		tablets = append(tablets, r.recent[i].tablet)
	}
	slices.Sort(tablets)
	return slices.Compact(tablets), r.forgotten <= sequence
}
