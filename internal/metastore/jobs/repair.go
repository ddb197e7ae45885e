package jobs

import (
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// Repair is the replacement of one replica that is under way. A tablet has one
// at a time.
type Repair struct {
	Table  catalog.TableID  `json:"table"`
	Tablet catalog.TabletID `json:"tablet"`
	Node   catalog.NodeID   `json:"node"`
	Old    uint64           `json:"old"` // Raft replica ids
	New    uint64           `json:"new"`
	Cause  string           `json:"cause"`
	Vouching
}

// RepairReplica requests the replacement of a corrupt replica. The new replica's id is assigned at once, and
// FinishRepair changes the tablet's descriptor.
type RepairReplica struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	Replica   uint64           `json:"replica"`
	Cause     string           `json:"cause"`
}

// AskRepair opens the round of health confirmation that follows Round.
type AskRepair struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	Round     uint64           `json:"round"`
}

// VouchRepair confirms that a replica is healthy and connected to its group. For the old replica, it confirms that the
// group has notified the replica of its removal.
type VouchRepair struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
	Round     uint64           `json:"round"`
	Replica   uint64           `json:"replica"`
}

// FinishRepair puts the new replica into the tablet's descriptor, after it has replaced the old one in the Raft group.
type FinishRepair struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	New       uint64           `json:"new"`
}

// RepairReplica starts a repair, unless that replica has one.
func (s *Set) RepairReplica(r *RepairReplica) (Result, *sqlstate.Error) {
	owner, at := s.host.FindTablet(r.Tablet)
	if owner == nil {
		return Result{}, sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", r.Tablet)
	}
	replicas := owner.Tablets[at].Replicas
	i := slices.IndexFunc(replicas, func(known catalog.Replica) bool { return known.ID == r.Replica })
	if _, moving := s.moves[r.Tablet]; moving {
		return Result{}, sqlstate.New(sqlstate.ObjectInUse, "a replica of tablet %d is being moved", r.Tablet).
			WithHint("Retry when that is done.")
	}
	switch under, repairing := s.repairs[r.Tablet]; {
	case i < 0:
		return Result{}, sqlstate.New(sqlstate.UndefinedObject, "tablet %d has no replica %d", r.Tablet, r.Replica)
	case repairing && under.Old == r.Replica:
		return Result{Table: owner}, nil
	case repairing:
		return Result{}, sqlstate.New(sqlstate.ObjectInUse, "replica %d of tablet %d is being replaced", under.Old, r.Tablet).
			WithHint("Retry when that is done.")
	case len(replicas) == 1:
		return Result{}, sqlstate.New(sqlstate.DataCorrupted, "tablet %d of table %s has no other replica to be rebuilt from",
			r.Tablet, owner.QualifiedName()).WithHint("Load the table again, with three replicas.")
	}
	s.host.NewVersion()
	s.putRepair(Repair{
		Table: owner.ID, Tablet: r.Tablet, Node: replicas[i].Node, Old: r.Replica, New: s.host.NewReplicaID(), Cause: r.Cause,
	})
	return Result{Table: owner}, nil
}

// repair finds the repair that a request is about.
func (s *Set) repair(tablet catalog.TabletID, replica uint64) (Repair, *sqlstate.Error) {
	under, ok := s.repairs[tablet]
	if !ok || under.New != replica {
		return under, sqlstate.New(sqlstate.UndefinedObject, "no repair of tablet %d by replica %d is under way", tablet, replica)
	}
	return under, nil
}

// AskRepair opens a round of health confirmation for a repair.
func (s *Set) AskRepair(r *AskRepair) (Result, *sqlstate.Error) {
	under, err := s.repair(r.Tablet, r.New)
	if err != nil {
		return Result{}, err
	}
	if opened, ok := under.open(r.Round); ok {
		under.Vouching = opened
		s.host.Progress()
		s.putRepair(under)
	}
	return Result{}, nil
}

// VouchRepair adds a replica to the current round of a repair.
func (s *Set) VouchRepair(r *VouchRepair) (Result, *sqlstate.Error) {
	under, err := s.repair(r.Tablet, r.New)
	if err != nil {
		return Result{}, err
	}
	if more, ok := under.with(r.Round, r.Replica); ok {
		under.Vouching = more
		s.host.Progress()
		s.putRepair(under)
	}
	return Result{}, nil
}

// FinishRepair puts the new replica into the tablet's descriptor.
func (s *Set) FinishRepair(r *FinishRepair) (Result, *sqlstate.Error) {
	under, err := s.repair(r.Tablet, r.New)
	if err != nil {
		return Result{}, err
	}
	t := s.host.ReplaceReplica(r.Tablet, under.Old, catalog.Replica{ID: under.New, Node: under.Node, Joined: true})
	s.host.NewVersion()
	s.DropRepair(r.Tablet)
	return Result{Table: t}, nil
}

func (s *Set) putRepair(r Repair) {
	s.repairs[r.Tablet] = r
	s.host.Write(RepairRecord, uint64(r.Tablet), r)
}

// DropRepair deletes a tablet's repair, if it has one.
func (s *Set) DropRepair(tablet catalog.TabletID) {
	if _, ok := s.repairs[tablet]; ok {
		delete(s.repairs, tablet)
		s.host.Erase(RepairRecord, uint64(tablet))
	}
}
