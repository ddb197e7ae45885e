// Package metagroup decides which nodes vote in the meta group, and names their replicas. Its functions are pure.
//
// dragonboat cannot turn a voter into a learner, and never admits a removed replica id again. A voter is therefore demoted
// by its removal, after which its node joins as a learner under its next replica id.
package metagroup

import (
	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
)

// A node's first replica id is its node id. The later ones ascend, and are part of the stored format:
//
//	0xFE (8 bits), the number of demotions (16), the node id (40)
const (
	laterTag = 0xFE
	tagShift = 56
	nodeBits = 40
)

// Node returns the node of a replica.
func Node(replica uint64) catalog.NodeID {
	if replica>>tagShift == laterTag {
		replica &= 1<<nodeBits - 1
	}
	return catalog.NodeID(replica)
}

// NextID returns the id that follows a replica's on its node, or 0 if the format has none.
func NextID(replica uint64) uint64 {
	next := (replica | laterTag<<tagShift) + 1<<nodeBits
	if next>>tagShift != laterTag || Node(next) != Node(replica) {
		return 0
	}
	return next
}

// StoredID returns the id of a node's replica, given the list of its logs. A crash can leave the log of an earlier id too.
func StoredID(node catalog.NodeID, logs []raftio.NodeInfo) uint64 {
	id := uint64(node)
	for _, log := range logs {
		if log.ShardID == catalog.MetaGroupID {
			id = max(id, log.ReplicaID)
		}
	}
	return id
}
