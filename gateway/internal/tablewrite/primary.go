package tablewrite

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/twophase"
	"skein/internal/metastore"
)

// The first participant of a commit is its primary, whose log holds the outcome. While the primary is down, the other
// participants cannot be read, and if it is lost, they may end differently. The primary must therefore survive whatever
// another participant survives.

// candidate is a participant with the table that its tablet belongs to.
type candidate struct {
	*twophase.Participant
	table *catalog.Table
}

// orderParticipants returns the participants of some writers, the best replicated first. Equal ones keep their order.
//
// A named write keeps the order of its tablets. Two requests may bring the same attempt to gateways that have different
// metadata or run different releases. With a primary each, one could commit what the other aborts. Such a write has only
// one table, so no other table depends on its primary.
func orderParticipants(writers []*Writer) []*twophase.Participant {
	if len(writers) == 1 && (writers[0].txn.named != nil || len(writers[0].committed) == 1) {
		return writers[0].committed
	}
	var candidates []candidate
	for _, w := range writers {
		for _, p := range w.committed {
			p.Replicas = lastingReplicas(w.snap.Meta, w.table, &w.table.Tablets[w.ordinalOf(p.Tablet)])
			candidates = append(candidates, candidate{p, w.table})
		}
	}
	slices.SortStableFunc(candidates, betterPrimaryFirst)
	ordered := make([]*twophase.Participant, len(candidates))
	for i, c := range candidates {
		ordered[i] = c.Participant
	}
	return ordered
}

// lastingReplicas counts the replicas that a tablet has now and is going to keep. The table's option alone would count
// replicas that are yet to be made, and the tablet's descriptor alone those that are lost or about to be deleted.
func lastingReplicas(meta *metastore.MetaSnapshot, table *catalog.Table, tablet *catalog.Tablet) int {
	present := 0
	for _, replica := range tablet.Replicas {
		if node, known := meta.Node(replica.Node); known && !node.Lost && node.State != metastore.NodeRemoved {
			present++
		}
	}
	return min(present, table.Replicas)
}

// betterPrimaryFirst breaks a tie for the table that is going to get more replicas, and then for one that outlives its session.
func betterPrimaryFirst(a, b candidate) int {
	temporary := func(c candidate) int {
		if c.table.Temporary != nil {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(b.Replicas, a.Replicas), cmp.Compare(b.table.Replicas, a.table.Replicas), cmp.Compare(temporary(a), temporary(b)))
}
