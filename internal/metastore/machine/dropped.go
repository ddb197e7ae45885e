package machine

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/recordset"
)

func init() {
	register(local|periodic, (*State).handOver)
}

// keepDropped records the tablets of a table that is about to be removed.
func (s *State) keepDropped(id catalog.TableID) {
	t := *s.tables.Stored(id).Table
	t.Tablets = slices.Clone(t.Tablets)
	moving := metastore.MetaSnapshot{Moves: s.jobs.Moves()}
	for i := range t.Tablets {
		t.Tablets[i] = *moving.Running(&t.Tablets[i]) // either end of a move may have a vote
	}
	s.putDropped(&metastore.DroppedTable{Table: &t, Successors: s.tables.SuccessorsOf(id)})
}

func (s *State) putDropped(d *metastore.DroppedTable) {
	s.Mark(journal.ProgressChanged)
	if len(d.Table.Tablets) == 0 {
		s.dropped.Delete(d.Table.ID)
		s.Erase(recordDropped, uint64(d.Table.ID))
		return
	}
	s.dropped.Put(d.Table.ID, d)
	s.Write(recordDropped, uint64(d.Table.ID), d)
}

func (s *State) handOver(r *metastore.HandOver) metastore.Answer {
	d := s.dropped.Get(r.Table)
	if d == nil {
		return s.Accepted(nil)
	}
	for _, record := range r.Records {
		record.Participants = slices.DeleteFunc(record.Participants, func(id catalog.TabletID) bool {
			_, own := d.Table.Tablet(id)
			return own
		})
		s.saveCommit(record)
	}
	s.removeDroppedReplicas(d, func(tablet catalog.TabletID, replica catalog.Replica) bool {
		return slices.Contains(r.Complete, tablet) || replica.Node == r.Node && slices.Contains(r.Partial, tablet)
	})
	return s.Accepted(nil)
}

// pruneDropped stops waiting for the replicas on removed nodes.
func (s *State) pruneDropped() {
	var removed []recordset.Term
	for _, n := range s.nodes.List() {
		if n.State == metastore.NodeRemoved {
			removed = append(removed, recordset.Term{Number: uint64(n.ID)})
		}
	}
	for _, d := range s.dropped.Find(removed...) {
		s.removeDroppedReplicas(d, func(_ catalog.TabletID, replica catalog.Replica) bool {
			return s.nodes.Removed(replica.Node)
		})
	}
}

// removeDroppedReplicas removes the replicas that leave, and the tablets that have none left.
func (s *State) removeDroppedReplicas(old *metastore.DroppedTable, leaves func(catalog.TabletID, catalog.Replica) bool) {
	t, changed := *old.Table, false
	d := &metastore.DroppedTable{Table: &t, Successors: old.Successors, Departed: map[catalog.TabletID]int{}}
	t.Tablets = nil
	for _, tablet := range old.Table.Tablets {
		stay := slices.DeleteFunc(slices.Clone(tablet.Replicas), func(r catalog.Replica) bool { return leaves(tablet.ID, r) })
		left := len(tablet.Replicas) - len(stay)
		if changed = changed || left > 0; len(stay) == 0 {
			continue
		}
		if departed := old.Departed[tablet.ID] + left; departed > 0 {
			d.Departed[tablet.ID] = departed
		}
		if left > 0 && tablet.Founders == nil {
			tablet.Founders = tablet.Replicas
		}
		tablet.Replicas = stay
		t.Tablets = append(t.Tablets, tablet)
	}
	if changed {
		s.putDropped(d)
	}
}

// nodesOf indexes a dropped table by the nodes of its replicas.
func nodesOf(d *metastore.DroppedTable) (terms []recordset.Term) {
	for _, tablet := range d.Table.Tablets {
		for _, r := range tablet.Replicas {
			terms = append(terms, recordset.Term{Number: uint64(r.Node)})
		}
	}
	return terms
}
