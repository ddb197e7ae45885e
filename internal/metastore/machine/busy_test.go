package machine

import (
	"fmt"
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// busyCase is a state of five nodes with a table of three tablets.
type busyCase struct {
	t     *testing.T
	s     *State
	table *catalog.Table
	asked int
}

func newBusyCase(t *testing.T) *busyCase {
	c := &busyCase{t: t, s: stateWithNodes(t, 5)}
	c.table = mustAccept(t, c.do(metastore.CmdCreateTable, metastore.CreateTable{RequestID: c.id(), Table: metastoretest.HashTable("t", 3, 3)})).Table
	return c
}

func (c *busyCase) id() string { c.asked++; return fmt.Sprint("request ", c.asked) }

func (c *busyCase) do(command string, request any) metastore.Answer {
	return applyTo(c.t, c.s, command, request)
}

// split and the others act on one of the table's tablets, or two from it on.
func (c *busyCase) split(ordinal int) metastore.Answer {
	tablet := &c.table.Tablets[ordinal]
	return c.do(metastore.CmdReshape, metastore.ReshapeTablets{
		RequestID: c.id(), Kind: metastore.JobSplit, Tablets: []catalog.TabletID{tablet.ID},
		At: &catalog.Splitter{Columns: []int{1}, Buckets: 24, Bucket: tablet.BucketLow + 1},
	})
}

func (c *busyCase) merge(ordinal int) metastore.Answer {
	return c.do(metastore.CmdReshape, metastore.ReshapeTablets{RequestID: c.id(), Kind: metastore.JobMerge, Tablets: metastore.TabletIDs(c.table.Tablets[ordinal : ordinal+2])})
}

func (c *busyCase) moveOf(tablet *catalog.Tablet) metastore.Answer {
	to := catalog.NodeID(1)
	for metastore.HasReplica(tablet, to) {
		to++
	}
	return c.do(jobs.CmdMoveReplica, metastore.MoveReplica{RequestID: c.id(), Tablet: tablet.ID, From: tablet.Replicas[0].Node, To: to})
}

func (c *busyCase) move(ordinal int) metastore.Answer { return c.moveOf(&c.table.Tablets[ordinal]) }

func (c *busyCase) repair(ordinal int) metastore.Answer {
	tablet := &c.table.Tablets[ordinal]
	return c.do(jobs.CmdRepairReplica, metastore.RepairReplica{RequestID: c.id(), Tablet: tablet.ID, Replica: tablet.Replicas[1].ID, Cause: "test"})
}

// TestWorkOnATabletExcludesOtherWork: a tablet is moved, split or merged by one at
// a time, and none of that begins while a replica of it is being replaced.
func TestWorkOnATabletExcludesOtherWork(t *testing.T) {
	for _, tc := range []struct {
		name          string
		first, second func(*busyCase) metastore.Answer
	}{
		{"split, move", func(c *busyCase) metastore.Answer { return c.split(1) }, func(c *busyCase) metastore.Answer { return c.move(1) }},
		{"move, split", func(c *busyCase) metastore.Answer { return c.move(1) }, func(c *busyCase) metastore.Answer { return c.split(1) }},
		{"move, repair", func(c *busyCase) metastore.Answer { return c.move(1) }, func(c *busyCase) metastore.Answer { return c.repair(1) }},
		{"repair, move", func(c *busyCase) metastore.Answer { return c.repair(1) }, func(c *busyCase) metastore.Answer { return c.move(1) }},
		{"repair, split", func(c *busyCase) metastore.Answer { return c.repair(1) }, func(c *busyCase) metastore.Answer { return c.split(1) }},
		{"split, split", func(c *busyCase) metastore.Answer { return c.split(1) }, func(c *busyCase) metastore.Answer { return c.split(1) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newBusyCase(t)
			mustAccept(t, tc.first(c))
			mustReject(t, tc.second(c), sqlstate.ObjectInUse)
			mustAccept(t, c.split(2)) // of another tablet
		})
	}
	t.Run("merge", func(t *testing.T) {
		// Neighbours are on the same nodes where there are no others; a fourth is to move to.
		c := &busyCase{t: t, s: stateWithNodes(t, 3)}
		c.table = mustAccept(t, c.do(metastore.CmdCreateTable, metastore.CreateTable{RequestID: c.id(), Table: metastoretest.HashTable("t", 3, 3)})).Table
		c.s.nodes.Register(&metastore.RegisterNode{Node: metastore.NodeInfo{ID: 4, RaftAddress: "raft-4", FlightAddress: "flight-4"}})
		mustAccept(t, c.merge(0))
		for ordinal := range 2 {
			mustReject(t, c.move(ordinal), sqlstate.ObjectInUse)
			mustReject(t, c.split(ordinal), sqlstate.ObjectInUse)
		}
		mustReject(t, c.merge(1), sqlstate.ObjectInUse)
		mustAccept(t, c.move(2))
	})
}

// TestTabletsOfASplitMoveWhenItHasTakenEffect, and not before; a repair of the
// source that is under way then ends.
func TestTabletsOfASplitMoveWhenItHasTakenEffect(t *testing.T) {
	c := newBusyCase(t)
	job := mustAccept(t, c.split(1)).Job
	claimed := mustAccept(t, c.do(jobs.CmdClaimJob, metastore.ClaimJob{RequestID: c.id(), ID: job.ID, Owner: 1})).Job
	detail, _ := claimed.Reshape()
	mustAccept(t, c.repair(1))
	repair, _ := c.s.Snapshot().Repair(c.table.Tablets[1].ID)
	for i := range detail.Targets {
		mustReject(t, c.moveOf(&detail.Targets[i]), sqlstate.ObjectInUse)
	}
	mustAccept(t, c.do(jobs.CmdAdvanceJob, metastore.AdvanceJob{RequestID: c.id(), ID: job.ID, Epoch: 1, From: metastore.PhaseBuilding, To: metastore.PhaseCatching}))
	mustReject(t, c.moveOf(&detail.Targets[0]), sqlstate.ObjectInUse)
	mustAccept(t, c.do(metastore.CmdPublishReshape, metastore.PublishReshape{RequestID: c.id(), ID: job.ID, Epoch: 1}))
	if left := c.s.Snapshot().Repairs; len(left) != 0 {
		t.Fatalf("repairs of tablets that were replaced: %+v", left)
	}
	mustReject(t, c.do(jobs.CmdFinishRepair, metastore.FinishRepair{RequestID: c.id(), Tablet: repair.Tablet, New: repair.New}), sqlstate.UndefinedObject)
	mustReject(t, c.move(1), sqlstate.UndefinedObject)
	for i := range detail.Targets {
		mustAccept(t, c.moveOf(&detail.Targets[i]))
	}
}

// TestDroppedTablesEndTheWorkOnTheirTablets: no step of it is possible any more,
// and no node is to run anything of it.
func TestDroppedTablesEndTheWorkOnTheirTablets(t *testing.T) {
	c := newBusyCase(t)
	moved := mustAccept(t, c.move(0)).Job
	under, _ := c.s.Snapshot().Move(c.table.Tablets[0].ID)
	split := mustAccept(t, c.split(1)).Job
	mustAccept(t, c.do(jobs.CmdClaimJob, metastore.ClaimJob{RequestID: c.id(), ID: split.ID, Owner: 1}))
	mustAccept(t, c.do(jobs.CmdAdvanceJob, metastore.AdvanceJob{RequestID: c.id(), ID: split.ID, Epoch: 1, From: metastore.PhaseBuilding, To: metastore.PhaseCatching}))
	mustAccept(t, c.repair(2))
	mustAccept(t, c.do(metastore.CmdDropTable, metastore.DropTable{RequestID: c.id(), ID: c.table.ID}))

	snapshot := c.s.Snapshot()
	for _, id := range []uint64{moved.ID, split.ID} {
		if job, _ := snapshot.Job(id); job.State != metastore.JobAborted || job.Error == "" {
			t.Errorf("job %+v", job)
		}
	}
	if len(snapshot.Moves)+len(snapshot.Repairs)+len(snapshot.Successors) != 0 {
		t.Errorf("moves %+v, repairs %+v, successors %+v", snapshot.Moves, snapshot.Repairs, snapshot.Successors)
	}
	if tablets := snapshot.Dropped[0].Table.Tablets; len(tablets) != len(c.table.Tablets) || !slices.Contains(tablets[0].Replicas, under.New) {
		t.Errorf("the dropped tablets are %+v", tablets)
	}
	mustAccept(t, c.do(metastore.CmdHandOver, metastore.HandOver{Table: c.table.ID, Complete: metastore.TabletIDs(c.table.Tablets)}))
	eachPlacedTablet(c.s.Snapshot(), func(_ *catalog.Table, left *catalog.Tablet) { t.Errorf("nodes are to run %+v", left) })
	mustReject(t, c.do(metastore.CmdPublishReshape, metastore.PublishReshape{RequestID: c.id(), ID: split.ID, Epoch: 1}), sqlstate.SerializationFailure)
	mustReject(t, c.do(jobs.CmdClaimJob, metastore.ClaimJob{RequestID: c.id(), ID: split.ID, Epoch: 1, Owner: 2}), sqlstate.SerializationFailure)
	mustReject(t, c.do(jobs.CmdAdvanceMove, metastore.AdvanceMove{RequestID: c.id(), Tablet: under.Tablet, New: under.New.ID, To: metastore.MovePromoting}), sqlstate.UndefinedObject)
	mustReject(t, c.do(jobs.CmdFinishMove, metastore.FinishMove{RequestID: c.id(), Tablet: under.Tablet, New: under.New.ID}), sqlstate.UndefinedObject)
}
