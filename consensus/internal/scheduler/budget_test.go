package scheduler

import (
	"testing"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/metastore"
)

func TestBudget(t *testing.T) {
	const up, down = 2, 3 // the ids of two tablets, and of their nodes
	move := func(tablet catalog.TabletID, reason placement.Reason) []metastore.Move {
		return []metastore.Move{{Tablet: tablet, Old: catalog.Replica{Node: 1}, New: catalog.Replica{Node: 2}, Cause: string(reason)}}
	}
	split := func(tablet catalog.TabletID, phase, note string) []metastore.Job {
		return []metastore.Job{{Kind: metastore.JobSplit, State: metastore.JobRunning, Tablets: []catalog.TabletID{tablet}, Phase: phase, Note: note}}
	}
	for name, tc := range map[string]struct {
		moves            []metastore.Move
		jobs             []metastore.Job
		usual, congested budget
	}{
		"idle":              {nil, nil, budget{4, 4, 2}, budget{2, 1, 1}},
		"an optional move":  {move(up, placement.Even), nil, budget{4, 3, 2}, budget{2, 0, 1}},
		"a required move":   {move(up, placement.Evacuate), nil, budget{3, 3, 2}, budget{1, 0, 0}},
		"a split":           {nil, split(up, metastore.PhaseBuilding, ""), budget{4, 4, 1}, budget{2, 1, 0}},
		"a waiting split":   {nil, split(up, metastore.PhaseCatching, "waits"), budget{4, 4, 2}, budget{2, 1, 1}},
		"a published split": {nil, split(up, metastore.PhasePublished, ""), budget{4, 4, 2}, budget{2, 1, 1}},
		"no quorum":         {move(down, placement.Evacuate), split(down, metastore.PhaseBuilding, ""), budget{4, 4, 2}, budget{2, 1, 1}},
	} {
		s := &metastore.MetaSnapshot{Moves: tc.moves, Jobs: tc.jobs, Nodes: []metastore.NodeInfo{{ID: up}, {ID: down, RaftAddress: "down"}}}
		s.Tables = []*catalog.Table{{ID: 1, Tablets: []catalog.Tablet{
			{ID: up, Replicas: []catalog.Replica{{Node: up}}}, {ID: down, Replicas: []catalog.Replica{{Node: down}}},
		}}}
		unreachable := func(address string) bool { return address == "down" }
		if usual, congested := budgetOf(s, false, unreachable), budgetOf(s, true, unreachable); usual != tc.usual || congested != tc.congested {
			t.Errorf("%s: %+v, and %+v when congested", name, usual, congested)
		}
	}
}

func TestRequiredMovesHaveTheirOwnBudget(t *testing.T) {
	var tablets []placement.Tablet
	for id := range catalog.TabletID(12) {
		tablets = append(tablets, placement.Tablet{ID: id + 2, Leader: 1, Replicas: []catalog.NodeID{1}, Bytes: 1 << 30})
	}
	for _, tc := range []struct {
		drains         bool
		optional, want int
	}{{true, 0, 2}, {false, 0, 0}, {false, 1, 1}} {
		nodes := []placement.Node{{ID: 1, Takes: !tc.drains, Keeps: !tc.drains}, {ID: 2, Takes: true, Keeps: true}}
		plan := budget{required: 2, optional: tc.optional}.plan(nodes, tablets, placement.Limits{PerNode: 8})
		if len(plan.Moves) != tc.want {
			t.Errorf("%+v: %+v", tc, plan.Moves)
		}
	}
}
