package machine

import (
	"encoding/json"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

func (c *busyCase) accept(command string, request any) metastore.Answer {
	c.t.Helper()
	return mustAccept(c.t, c.do(command, request))
}

func (c *busyCase) create(table *catalog.Table, hidden bool) *catalog.Table {
	c.t.Helper()
	return c.accept(metastore.CmdCreateTable, metastore.CreateTable{RequestID: c.id(), Table: table, Hidden: hidden}).Table
}

func TestEveryRemovedTableAwaitsItsHandOver(t *testing.T) {
	for name, remove := range map[string]func(c *busyCase) *catalog.Table{
		"drop": func(c *busyCase) *catalog.Table {
			return c.accept(metastore.CmdDropTable, metastore.DropTable{RequestID: c.id(), ID: c.table.ID}).Table
		},
		"drop in a transaction": func(c *busyCase) *catalog.Table {
			drop := metastore.CatalogChange{Drop: &metastore.DropRelations{IDs: []catalog.TableID{c.table.ID}, Cascade: true}}
			c.accept(metastore.CmdPreviewChanges, metastore.PreviewChanges{RequestID: c.id(), Changes: []metastore.CatalogChange{drop}})
			mustReject(c.t, c.do(metastore.CmdCommitTransaction, metastore.CommitTransaction{RequestID: c.id(), Changes: []metastore.CatalogChange{drop, drop}}), sqlstate.UndefinedTable)
			if early := c.s.Snapshot().Dropped; len(early) != 0 {
				c.t.Errorf("dropped before the commit: %+v", early)
			}
			c.accept(metastore.CmdCommitTransaction, metastore.CommitTransaction{RequestID: c.id(), Changes: []metastore.CatalogChange{drop}})
			return c.table
		},
		"replace": func(c *busyCase) *catalog.Table {
			c.accept(metastore.CmdPublishTable, metastore.PublishTable{RequestID: c.id(), ID: c.create(metastoretest.PlainTable("t", 1), true).ID, Replace: true})
			return c.table
		},
		"rewrite": func(c *busyCase) *catalog.Table {
			locked := c.accept(metastore.CmdLockTable, metastore.LockTable{RequestID: c.id(), ID: c.table.ID, Version: c.table.Version}).Table
			filled := metastoretest.PlainTable("t", 1)
			filled.ID, filled.Lock = locked.ID, locked.Lock
			c.create(filled, true)
			c.accept(metastore.CmdAlterTable, metastore.AlterTable{RequestID: c.id(), ID: locked.ID, Definition: &metastore.Definition{Version: locked.Version, Columns: locked.Columns, Unlock: true}})
			return c.table
		},
		"drop schema": func(c *busyCase) *catalog.Table {
			c.accept(metastore.CmdCreateSchema, metastore.CreateSchema{RequestID: c.id(), Name: "s"})
			table := c.create(tableIn("s", "t"), false)
			c.accept(metastore.CmdDropSchema, metastore.DropSchema{RequestID: c.id(), Name: "s", Cascade: true})
			return table
		},
		"end of a session": func(c *busyCase) *catalog.Table {
			c.accept(metastore.CmdLeaseGateway, metastore.LeaseGateway{RequestID: c.id(), Gateway: "g", UntilUnixMS: 1})
			table := c.create(metastoretest.TemporaryTable("g", "s", "t"), false)
			c.accept(metastore.CmdEndSessions, metastore.EndSessions{RequestID: c.id(), Gateway: "g"})
			return table
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newBusyCase(t)
			other := c.create(metastoretest.PlainTable("other", 1), false).Tablets[0].ID
			gone := remove(c)
			c.restart()
			primary, snapshot := gone.Tablets[0].ID, c.s.Snapshot()
			if !snapshot.AwaitsHandOver(primary) || snapshot.TableOf(primary) != nil || snapshot.AwaitsHandOver(other) {
				t.Fatalf("dropped: %+v", snapshot.Dropped)
			}
			c.accept(metastore.CmdHandOver, metastore.HandOver{Table: gone.ID, Complete: metastore.TabletIDs(gone.Tablets), Records: []metastore.CommitRecord{
				{Txn: "both", Timestamp: 7, Participants: []catalog.TabletID{other}},
				{Txn: "within the table", Timestamp: 8, Participants: metastore.TabletIDs(gone.Tablets)},
			}})
			if snapshot = c.s.Snapshot(); len(snapshot.Dropped) != 0 || len(snapshot.CommitRecords) != 1 || c.resolve("both") != 7 {
				t.Errorf("dropped %+v, records %+v", snapshot.Dropped, snapshot.CommitRecords)
			}
		})
	}
}

func TestReplacedTabletAwaitsTheHandOverOfItsSuccessors(t *testing.T) {
	c := newBusyCase(t)
	source, job := c.table.Tablets[0].ID, mustAccept(t, c.split(0)).Job
	c.accept(jobs.CmdClaimJob, metastore.ClaimJob{RequestID: c.id(), ID: job.ID, Owner: 1})
	c.accept(jobs.CmdAdvanceJob, metastore.AdvanceJob{RequestID: c.id(), ID: job.ID, Epoch: 1, From: metastore.PhaseBuilding, To: metastore.PhaseCatching})
	c.accept(metastore.CmdPublishReshape, metastore.PublishReshape{RequestID: c.id(), ID: job.ID, Epoch: 1})
	targets := c.s.Snapshot().Follow(source)
	c.accept(metastore.CmdDropTable, metastore.DropTable{RequestID: c.id(), ID: c.table.ID})
	for _, target := range targets {
		if !c.s.Snapshot().AwaitsHandOver(source) {
			t.Fatalf("tablet %d is not waited for", target)
		}
		c.accept(metastore.CmdHandOver, metastore.HandOver{Table: c.table.ID, Complete: []catalog.TabletID{target}})
	}
	if c.s.Snapshot().AwaitsHandOver(source) {
		t.Error("the table's other tablets are waited for")
	}
}

func TestDroppedTabletGivesUpOnReplicasThatLeave(t *testing.T) {
	c := newBusyCase(t)
	table := c.create(metastoretest.PlainTable("three", 3), false)
	tablet := table.Tablets[0]
	c.accept(metastore.CmdDropTable, metastore.DropTable{RequestID: c.id(), ID: table.ID})
	quorumLost := func() bool { d := c.s.Snapshot().Dropped[0]; return d.QuorumLost(&d.Table.Tablets[0]) }
	leave := func(replica int) {
		c.accept(metastore.CmdHandOver, metastore.HandOver{Table: table.ID, Partial: []catalog.TabletID{tablet.ID}, Node: tablet.Replicas[replica].Node})
	}
	for range 2 {
		if leave(0); quorumLost() {
			t.Fatal("two of three are no quorum")
		}
	}
	if c.accept(metastore.CmdRecover, metastore.Recover{RequestID: "recover", Lost: []catalog.NodeID{tablet.Replicas[1].Node}}); !quorumLost() {
		t.Fatal("one of three is a quorum")
	}
	if leave(2); c.s.Snapshot().AwaitsHandOver(tablet.ID) {
		t.Error("a tablet without replicas is waited for")
	}
}

func TestDropOfAnEarlierReleaseLeavesNothing(t *testing.T) {
	c := newBusyCase(t)
	body, err := json.Marshal(metastore.DropTable{RequestID: c.id(), ID: c.table.ID})
	if err == nil {
		_, err = c.s.Apply(MetaCommand{Command: metastore.CmdDropTable, Body: body})
	}
	if err != nil {
		t.Fatal(err)
	}
	eachPlacedTablet(c.s.Snapshot(), func(_ *catalog.Table, left *catalog.Tablet) { t.Errorf("nodes are to run %+v", left) })
}
