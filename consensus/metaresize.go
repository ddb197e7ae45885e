package consensus

import (
	"fmt"

	"skein/catalog"
	"skein/sqlstate"
)

// metaResizeGroup adds or removes one replica: resizeGroup -> TableReply.
const metaResizeGroup = "resize_group"

// resizeGroup takes a tablet one replica closer to its table's count. It adds a
// replica on Node or removes Node's replica, as a move without its other half.
type resizeGroup struct {
	RequestID string           `json:"request_id"`
	Tablet    catalog.TabletID `json:"tablet"`
	Node      catalog.NodeID   `json:"node"`
	AtUnixMS  int64            `json:"at_unix_ms"`
}

// setReplicas records how many replicas a table's tablets should have. The
// balancer then adds or removes replicas.
func (s *metaState) setReplicas(t *catalog.Table, n int) (bool, *sqlstate.Error) {
	if n < 1 {
		return false, sqlstate.New(sqlstate.InvalidParameter, "table %s asks for %d replicas", t.QualifiedName(), n)
	}
	if n > t.Replicas {
		if _, err := newPlacer(s.placeable(), nil, s.silent).replicas(t.QualifiedName(), n); err != nil {
			return false, err
		}
	}
	changed := t.Replicas != n
	t.Replicas = n
	return changed, nil
}

func (s *metaState) resizeGroup(r *resizeGroup) metaAnswer {
	record, at := s.tabletRecord(r.Tablet)
	if record == nil {
		return rejected(sqlstate.New(sqlstate.UndefinedObject, "tablet %d does not exist", r.Tablet))
	}
	if busy := s.tabletBusy(r.Tablet); busy != nil {
		return rejected(busy)
	}
	tablet, want := &record.Table.Tablets[at], record.Table.Replicas
	move := Move{Table: record.Table.ID, Tablet: r.Tablet, Cause: fmt.Sprintf("the table has replicas = %d", want), StartedUnixMS: r.AtUnixMS}
	switch {
	case len(tablet.Replicas) < want && !hosts(tablet, r.Node):
		if err := s.mayHost(r.Node); err != nil {
			return rejected(err)
		}
		move.Phase, move.New = MoveJoining, catalog.Replica{Node: r.Node, Joined: true, Learner: true}
	case len(tablet.Replicas) > want && hosts(tablet, r.Node):
		move.Phase, move.Old = MoveLeaving, replicaOn(tablet, r.Node)
		s.replaceReplica(r.Tablet, move.Old.ID, catalog.Replica{})
	default:
		return rejected(sqlstate.New(sqlstate.ObjectNotInState, "tablet %d has %d of %d replicas and needs no change on node %d",
			r.Tablet, len(tablet.Replicas), want, r.Node))
	}
	return s.startMove(move)
}
