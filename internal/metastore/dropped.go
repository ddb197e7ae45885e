package metastore

import (
	"slices"

	"skein/catalog"
)

// CmdHandOver takes a HandOver and answers a TableReply.
const CmdHandOver = "hand_over"

// DroppedTable has the tablets of a dropped, replaced or rewritten table that may still hold
// commit records. Nodes run them until a HandOver has moved those to the meta group.
type DroppedTable struct {
	// Table lists the remaining tablets with their remaining replicas.
	Table      *catalog.Table `json:"table"`
	Successors []Successor    `json:"successors,omitempty"` // by id
	// Departed counts, by tablet, the replicas that have left it.
	Departed map[catalog.TabletID]int `json:"departed,omitempty"`
}

// HandOver gives the meta group commit records of a dropped table. A large one is sent in
// parts, of which the last names the tablets.
type HandOver struct {
	Table   catalog.TableID `json:"table"`
	Records []CommitRecord  `json:"records,omitempty"`
	// Complete are tablets that can no longer commit, and whose records are all handed over.
	Complete []catalog.TabletID `json:"complete,omitempty"`
	// Partial are tablets whose replica on Node cannot become complete. That replica has handed over the records that
	// it applied, and is removed.
	Partial []catalog.TabletID `json:"partial,omitempty"`
	Node    catalog.NodeID     `json:"node,omitempty"`
}

func (HandOver) Command() string { return CmdHandOver }

// QuorumLost reports whether too few replicas of a tablet remain to ever form a majority.
func (d *DroppedTable) QuorumLost(tablet *catalog.Tablet) bool {
	return len(tablet.Replicas) <= d.Departed[tablet.ID]
}

// AwaitsHandOver reports whether the table of a tablet is gone, and the tablet or one of its
// successors has yet to hand over its commit records.
func (s *MetaSnapshot) AwaitsHandOver(id catalog.TabletID) bool {
	return slices.ContainsFunc(s.Dropped, func(d *DroppedTable) bool {
		remains := MetaSnapshot{Tables: []*catalog.Table{d.Table}, Successors: d.Successors}
		return len(remains.Follow(id)) > 0
	})
}
