package membership

import (
	"maps"

	"skein/catalog"
	"skein/sqlstate"
)

// NodeSpace is what a node has last reported of its data volume. The zero value
// stands for a node that has not reported, which is taken to have room.
type NodeSpace struct {
	Free  int64 `json:"free"`  // bytes
	Total int64 `json:"total"` // the used bytes plus Free
	// Room is how many more bytes may be placed on the node. It may be negative.
	Room int64 `json:"room"`
	// Low says that the node takes no rows, leaderships or replicas.
	Low bool `json:"low,omitempty"`
	// Pressure is set if the volume is so full that history is discarded early.
	Pressure bool `json:"pressure,omitempty"`
}

// ReportSpace replaces a node's NodeSpace. It changes no version.
type ReportSpace struct {
	Node  catalog.NodeID `json:"node"`
	Space NodeSpace      `json:"space"`
}

// ReportSpace records the state of a node's volume.
func (s *Set) ReportSpace(r *ReportSpace) *sqlstate.Error {
	if _, err := s.get(r.Node); err != nil {
		return err
	}
	s.space[r.Node] = r.Space
	s.journal.Write(SpaceRecord, uint64(r.Node), r)
	return nil
}

// Space returns a copy of each node's last report of its volume.
func (s *Set) Space() map[catalog.NodeID]NodeSpace { return maps.Clone(s.space) }

// Fits returns error 53100 unless a node has room for a copy of some bytes.
func (s NodeSpace) Fits(node catalog.NodeID, bytes int64) *sqlstate.Error {
	if !s.Low && (s.Total == 0 || bytes == 0 || bytes <= s.Room) {
		return nil
	}
	return sqlstate.New(sqlstate.DiskFull, "worker %d has too little disk space: %d MiB are free, and %d MiB are needed",
		node, s.Free>>20, (s.Free-s.Room+bytes)>>20).WithHint("Free space on that worker's data volume. skein.nodes shows the free space of all workers.")
}

// MayCopy returns error 53100 unless a node has room for a copy of some tablets.
func (s *Set) MayCopy(node catalog.NodeID, tablets ...catalog.TabletID) *sqlstate.Error {
	return s.space[node].Fits(node, CopySpace(s.reported(tablets, TabletReport.Stored)))
}

// MayRewrite is MayCopy for a split or merge, whose new tablets get the cold rows on their disks too.
func (s *Set) MayRewrite(node catalog.NodeID, tablets ...catalog.TabletID) *sqlstate.Error {
	return s.space[node].Fits(node, CopySpace(s.reported(tablets, func(r TabletReport) int64 { return r.Bytes + r.History })))
}

// CopySpace is the space that a new copy of a tablet needs, by the tablet's reported size.
// Reports are rounded down by up to a third. The rows are on disk twice for a while: as a
// snapshot or a log, and in the store.
func CopySpace(reported int64) int64 { return 3 * reported }

// MayGrow returns error 53100 if a table can get its number of replicas only with a node that
// is low on space.
func (s *Set) MayGrow(t *catalog.Table, replicas int) *sqlstate.Error {
	nodes := s.placeable()
	for i := range t.Tablets {
		var refusal *sqlstate.Error
		possible := 0
		for _, n := range nodes {
			if err := s.space[n.ID].Fits(n.ID, 0); err != nil && !HasReplica(&t.Tablets[i], n.ID) {
				refusal = err
			} else {
				possible++
			}
		}
		if possible < replicas && refusal != nil {
			return refusal
		}
	}
	return nil
}
