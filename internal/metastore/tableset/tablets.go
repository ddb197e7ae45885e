package tableset

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/colocation"
	"skein/internal/metastore/membership"
)

// PutSuccessor records which tablets have taken the place of one.
func (s *Set) PutSuccessor(x metastore.Successor) {
	s.successors.Put(x.Tablet, &x)
	s.Write(recordSuccessor, uint64(x.Tablet), x)
}

// dropSuccessorsOf deletes the successor records of a table's former tablets.
func (s *Set) dropSuccessorsOf(table catalog.TableID) {
	for _, x := range s.SuccessorsOf(table) {
		s.successors.Delete(x.Tablet)
		s.Erase(recordSuccessor, uint64(x.Tablet))
	}
}

// SuccessorsOf lists the successors of a table's former tablets, by tablet.
func (s *Set) SuccessorsOf(table catalog.TableID) (list []metastore.Successor) {
	for _, x := range s.successors.Find(OwnedBy(table)) {
		list = append(list, *x)
	}
	return list
}

// Placed returns the replicas that the active tables have on each node. The caller must not modify it.
func (s *Set) Placed() membership.Load { return s.load }

// Peer returns the first active table with the colocation.Layout of a new one, or nil.
func (s *Set) Peer(t *catalog.Table) *catalog.Table {
	for id := range s.byID.Keys(Term{Field: fieldLayout, Text: colocation.Layout(t)}) {
		return s.Stored(id).Table
	}
	return nil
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
	for _, record := range s.Find(Term{Field: fieldTablet, Number: uint64(id)}) {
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
