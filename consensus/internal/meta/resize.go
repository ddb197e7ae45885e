package meta

import (
	"fmt"

	"skein/catalog"
	"skein/sqlstate"
)

// CmdResizeGroup adds or removes one replica: ResizeGroup -> TableReply.
const CmdResizeGroup = "resize_group"

func init() {
	register(CmdResizeGroup, local|format2, (*State).resizeGroup)
}

// ResizeGroup brings a tablet one replica closer to its table's replica count. It
// adds a replica on Node, or removes the replica on Node. It runs as a move without
// a source or without a target.
type ResizeGroup struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	Node      catalog.NodeID   `json:"node"`
	AtUnixMS  int64            `json:"at_unix_ms"`
}

// setReplicas records how many replicas a table's tablets should have. The
// balancer then adds or removes replicas.
func (s *State) setReplicas(t *catalog.Table, n int) (bool, *sqlstate.Error) {
	if n < 1 {
		return false, sqlstate.New(sqlstate.InvalidParameter, "table %s asks for %d replicas", t.QualifiedName(), n)
	}
	if n > t.Replicas {
		if _, err := newPlacer(s.nodes.placeable(), nil, s.nodes.silent).replicas(t.QualifiedName(), n); err != nil {
			return false, err
		}
	}
	changed := t.Replicas != n
	t.Replicas = n
	return changed, nil
}

func (s *State) resizeGroup(r *ResizeGroup) response {
	record, at := s.tables.findTablet(r.Tablet)
	if record == nil {
		return rejected(sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", r.Tablet))
	}
	if busy := s.jobs.tabletBusy(r.Tablet); busy != nil {
		return rejected(busy)
	}
	tablet, want := &record.Table.Tablets[at], record.Table.Replicas
	move := Move{Table: record.Table.ID, Tablet: r.Tablet, Cause: fmt.Sprintf("the table has replicas = %d", want), StartedUnixMS: r.AtUnixMS}
	switch {
	case len(tablet.Replicas) < want && !HasReplica(tablet, r.Node):
		if err := s.nodes.mayHost(r.Node); err != nil {
			return rejected(err)
		}
		move.Phase, move.New = MoveJoining, catalog.Replica{Node: r.Node, Joined: true, Learner: true}
	case len(tablet.Replicas) > want && HasReplica(tablet, r.Node):
		move.Phase, move.Old = MoveLeaving, ReplicaOn(tablet, r.Node)
		s.tables.replaceReplica(r.Tablet, move.Old.ID, catalog.Replica{})
	default:
		return rejected(sqlstate.New(sqlstate.ObjectNotInState, "tablet %d has %d of %d replicas and needs no change on node %d",
			r.Tablet, len(tablet.Replicas), want, r.Node))
	}
	return s.jobs.startMove(move)
}
