package machine

import (
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// maintainedView creates a view that gets its state table before it is published.
func maintainedView(t *testing.T) (s *State, view, state *catalog.Table) {
	s, view = stateWithNodes(t, 3), metastoretest.PlainTable("v", 1)
	view.View = &catalog.View{Query: "SELECT", Materialized: true, Refresh: &catalog.RefreshOptions{Incremental: true}}
	view = mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "view", Table: view, Hidden: true})).Table
	state = mustAccept(t, ensure(t, s, "state", view.ID, view.Columns)).Table
	mustAccept(t, applyTo(t, s, metastore.CmdPublishTable, metastore.PublishTable{RequestID: "publish", ID: view.ID}))
	return s, view, state
}

func ensure(t *testing.T, s *State, id string, view catalog.TableID, columns []catalog.Column) metastore.Answer {
	return applyTo(t, s, metastore.CmdEnsureState, metastore.EnsureState{RequestID: id, View: view, Columns: columns})
}

func TestViewHasOneStateTable(t *testing.T) {
	s, view, state := maintainedView(t)
	s = again(t, s)
	version := s.Counters.Version
	if a := mustAccept(t, ensure(t, s, "same", view.ID, view.Columns)); a.Table.ID != state.ID || a.Version != version {
		t.Errorf("the same columns give table %d at version %d", a.Table.ID, a.Version)
	}
	mustReject(t, ensure(t, s, "empty", view.ID, nil), sqlstate.InvalidTableDefinition)
	mustReject(t, ensure(t, s, "no view", state.ID, view.Columns), sqlstate.SerializationFailure)
	mustReject(t, applyTo(t, s, metastore.CmdPublishTable, metastore.PublishTable{RequestID: "show", ID: state.ID, Schema: "public"}), sqlstate.UndefinedTable)

	next := mustAccept(t, ensure(t, s, "other", view.ID, view.Columns[:1])).Table
	mustAccept(t, applyTo(t, s, metastore.CmdAlterTable, metastore.AlterTable{
		RequestID: "alter", ID: view.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterReplicas, Replicas: 3}, {Kind: metastore.AlterAutoSplit}},
	}))
	snap := s.Snapshot()
	metastore.Index(snap, nil)
	if now := metastore.StateTable(snap, view.ID); len(snap.Hidden) != 1 || next.ID == state.ID || now.ID != next.ID || now.Replicas != 3 || !now.ManualSplit {
		t.Errorf("of %d hidden tables, the view has %+v", len(snap.Hidden), now)
	}
	if snap.Relation(next.ID) != nil {
		t.Error("the state table is a relation")
	}
}

func TestStateTableEnds(t *testing.T) {
	_, view, _ := maintainedView(t)
	for _, request := range []metastore.Request{
		metastore.DropTable{RequestID: "end", ID: view.ID},
		metastore.AlterTable{RequestID: "end", ID: view.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterRefresh}}},
		metastore.Recover{RequestID: "end", Lost: []catalog.NodeID{3}},
	} {
		for _, restarted := range []bool{false, true} {
			s, _, _ := maintainedView(t)
			if restarted {
				s = again(t, s)
			}
			mustAccept(t, applyTo(t, s, request.Command(), request))
			if left := metastore.StateTables(s.Snapshot()); len(left) > 0 {
				t.Errorf("%s leaves %s (restarted: %t)", request.Command(), left[0].Name, restarted)
			}
		}
	}
}
