package tableset

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// PutSuccessor records which tablets have taken the place of one.
func (s *Set) PutSuccessor(x metastore.Successor) {
	s.successors[x.Tablet] = x
	s.Write(recordSuccessor, uint64(x.Tablet), x)
}

// dropSuccessorsOf deletes the successor records of a table's former tablets.
func (s *Set) dropSuccessorsOf(table catalog.TableID) {
	for _, id := range slices.Sorted(maps.Keys(s.successors)) {
		if s.successors[id].Table == table {
			delete(s.successors, id)
			s.Erase(recordSuccessor, uint64(id))
		}
	}
}

// SuccessorList lists the successors, by tablet.
func (s *Set) SuccessorList() []metastore.Successor {
	var list []metastore.Successor
	for _, id := range slices.Sorted(maps.Keys(s.successors)) {
		list = append(list, s.successors[id])
	}
	return list
}

// Assign gives a new tablet its ids.
func (s *Set) Assign(tablet *catalog.Tablet, nodes []catalog.NodeID) {
	tablet.ID = s.Counters.NextTablet
	s.Counters.NextTablet++
	tablet.Generation = 1
	tablet.Replicas = make([]catalog.Replica, len(nodes))
	for i, node := range nodes {
		tablet.Replicas[i] = catalog.Replica{ID: s.Counters.NextReplica, Node: node}
		s.Counters.NextReplica++
	}
}

// FindTablet finds the table that a tablet belongs to, of which there is one
// at most.
func (s *Set) FindTablet(id catalog.TabletID) (*Record, int) {
	for _, record := range s.byID {
		for i := range record.Table.Tablets {
			if record.Table.Tablets[i].ID == id {
				return record, i
			}
		}
	}
	return nil, 0
}

// ReplaceReplica replaces a replica in a tablet's descriptor, and returns the new table descriptor. An old id of 0 only
// adds, and a zero replica only removes.
func (s *Set) ReplaceReplica(id catalog.TabletID, old uint64, replica catalog.Replica) *catalog.Table {
	record, at := s.FindTablet(id)
	t := *record.Table
	t.Tablets = slices.Clone(t.Tablets)
	tablet := &t.Tablets[at]
	if tablet.Founders == nil {
		tablet.Founders = tablet.Replicas
	}
	tablet.Replicas = slices.Clone(tablet.Replicas)
	for i := range tablet.Replicas {
		if tablet.Replicas[i].ID == old {
			tablet.Replicas[i] = replica
		}
	}
	if old == 0 {
		tablet.Replicas = append(tablet.Replicas, replica)
	}
	tablet.Replicas = slices.DeleteFunc(tablet.Replicas, func(r catalog.Replica) bool { return r.ID == 0 })
	tablet.Generation++
	s.Put(&Record{Table: &t, Hidden: record.Hidden, CreatedUnixMS: record.CreatedUnixMS})
	return &t
}
