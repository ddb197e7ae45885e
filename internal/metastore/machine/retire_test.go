package machine

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/metastore/historylimit"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// kept gives a table the cluster's retention.
func kept(t *catalog.Table) *catalog.Table {
	t.HistoryRetention = nil
	return t
}

func keptTable(name string, replicas int) *catalog.Table {
	return kept(metastoretest.PlainTable(name, replicas))
}

func newHistoryCase(t *testing.T) *busyCase {
	c := &busyCase{t: t, s: stateWithNodes(t, 5)}
	c.table = c.create(kept(metastoretest.HashTable("t", 3, 3)), false)
	return c
}

// now is the commit timestamp of the last change.
func (c *busyCase) now() uint64 { return c.s.Counters.Timestamp }

func (c *busyCase) alter(id catalog.TableID, actions ...metastore.AlterAction) {
	c.t.Helper()
	c.accept(metastore.CmdAlterTable, metastore.AlterTable{RequestID: c.id(), ID: id, Actions: actions})
}

func (c *busyCase) drop(id catalog.TableID) {
	c.t.Helper()
	c.accept(metastore.CmdDropTable, metastore.DropTable{RequestID: c.id(), ID: id})
}

// expire ends the history that is older than its retention after some time.
func (c *busyCase) expire(after time.Duration) {
	c.t.Helper()
	c.accept(metastore.CmdEndHistory, metastore.EndHistory{RequestID: c.id(), Until: c.s.Snapshot().ExpiredHistory(hlc.Add(c.now(), after))})
}

// at describes the table that had a name at a timestamp, or returns the SQLSTATE.
func (c *busyCase) at(name string, at uint64) string {
	past, err := c.s.Snapshot().TableAt(catalog.DefaultSchema, name, at, c.now())
	if err != nil {
		return string(sqlstate.CodeOf(err))
	}
	return describePast(past.Table)
}

func describePast(t *catalog.Table) string {
	text := fmt.Sprint(t.ID, t.PrimaryKey, t.Partitioning.Columns, metastore.TabletIDs(t.Tablets))
	for i, column := range t.Columns {
		text += fmt.Sprint(" ", column.Name, t.ColumnID(i), column.Nullable)
	}
	return text
}

func TestEveryVersionOfTheCatalogCanBeLookedUp(t *testing.T) {
	c := newHistoryCase(t)
	id, other := c.table.ID, c.create(keptTable("u", 1), false).ID
	rename := func(id catalog.TableID, to string) metastore.CatalogChange {
		return metastore.CatalogChange{Rename: &metastore.AlterTable{ID: id, Actions: []metastore.AlterAction{{Kind: metastore.AlterRenameTable, NewName: to}}}}
	}
	add := func(name string) metastore.AlterAction {
		return metastore.AlterAction{Kind: metastore.AlterAddColumn, Column: &catalog.Column{Name: name, Type: catalog.BigInt, Nullable: true}}
	}
	want := map[uint64]map[string]string{}
	for _, step := range []func(){
		func() {},
		func() { c.alter(id, add("x")) },
		func() { c.alter(id, add("y")) },
		func() { c.alter(id, metastore.AlterAction{Kind: metastore.AlterRenameColumn, Name: "x", NewName: "z"}) },
		func() { c.alter(id, metastore.AlterAction{Kind: metastore.AlterDropColumn, Name: "z"}, add("z")) },
		func() {
			old := c.s.tables.Relation(id)
			columns := slices.Clone(old.Columns)
			columns[len(columns)-1].Nullable = false
			c.accept(metastore.CmdAlterTable, metastore.AlterTable{RequestID: c.id(), ID: id, Definition: &metastore.Definition{Version: old.Version, Columns: columns}})
		},
		func() {
			c.accept(metastore.CmdCommitTransaction, metastore.CommitTransaction{RequestID: c.id(), Changes: []metastore.CatalogChange{rename(id, "swap"), rename(other, "t"), rename(id, "u")}})
		},
		func() { c.drop(id) },
		func() {
			c.accept(metastore.CmdPublishTable, metastore.PublishTable{RequestID: c.id(), ID: c.create(keptTable("t", 1), true).ID, Replace: true})
		},
		func() {
			c.accept(metastore.CmdUndropTable, metastore.UndropTable{RequestID: c.id(), ID: id, Schema: catalog.DefaultSchema, Name: "back"})
		},
	} {
		step()
		want[c.now()] = map[string]string{}
		for _, table := range c.s.Snapshot().Tables {
			want[c.now()][table.Name] = describePast(table)
		}
	}
	c.restart()
	for at, tables := range want {
		for _, name := range []string{"t", "u", "swap", "back"} {
			if got := c.at(name, at); tables[name] != got && (tables[name] != "" || got != "42P01" && got != "55000") {
				t.Errorf("%s at %d is %q, want %q", name, at, got, tables[name])
			}
		}
	}
	if dropped := c.s.Snapshot().DroppedColumns(c.s.tables.Relation(id)); len(dropped) != 1 || dropped[0].Column.Name != "z" {
		t.Errorf("dropped columns: %+v", dropped)
	}
	c.expire(time.Hour)
	snapshot := c.s.Snapshot()
	if len(snapshot.Retired) != 0 || len(snapshot.Dropped) != 1 || len(snapshot.Histories[id].Former) != 0 {
		t.Errorf("after the retention: %+v, %+v", snapshot.Retired, snapshot.Histories[id])
	}
	if _, err := snapshot.TableAt(catalog.DefaultSchema, "t", c.table.Defined, c.now()); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState || !strings.Contains(err.Error(), "oldest time available is 1970") {
		t.Errorf("a read of history that is gone: %v", err)
	}
}

func TestRetiredTableOnlyChangesItsPlacement(t *testing.T) {
	c := newHistoryCase(t)
	id, split, move := c.table.ID, mustAccept(t, c.split(0)).Job.ID, mustAccept(t, c.move(1)).Job.ID
	c.drop(id)
	snapshot := c.s.Snapshot()
	if a, _ := snapshot.Job(split); a.State != metastore.JobAborted {
		t.Errorf("the split is %s", a.State)
	}
	if b, _ := snapshot.Job(move); b.State != metastore.JobRunning {
		t.Errorf("the move is %s", b.State)
	}
	mustReject(t, c.split(0), sqlstate.UndefinedObject)
	for command, request := range map[string]any{
		metastore.CmdDropTable: metastore.DropTable{RequestID: c.id(), ID: id}, metastore.CmdPublishTable: metastore.PublishTable{RequestID: c.id(), ID: id},
		metastore.CmdAlterTable: metastore.AlterTable{RequestID: c.id(), ID: id}, metastore.CmdLockTable: metastore.LockTable{RequestID: c.id(), ID: id},
		metastore.CmdAddTablets: metastore.AddTablets{RequestID: c.id(), Table: id, Total: 9}, metastore.CmdDropRelations: metastore.DropRelations{RequestID: c.id(), IDs: []catalog.TableID{id}},
	} {
		mustReject(t, c.do(command, request), sqlstate.UndefinedTable)
	}
	mustAccept(t, c.repair(2))
	c.s.tables.ReplaceReplica(c.table.Tablets[0].ID, 0, catalog.Replica{ID: 999, Node: 5})
	snapshot = c.s.Snapshot()
	if _, found := snapshot.Table(id); found || len(snapshot.Retired) != 1 || len(snapshot.Retired[0].Table.Tablets[0].Replicas) != 4 || snapshot.TableOf(c.table.Tablets[0].ID) == nil {
		t.Errorf("retired: %+v", snapshot.Retired)
	}
}

func TestLateEndOfHistorySparesAnUndroppedTable(t *testing.T) {
	c := newHistoryCase(t)
	c.drop(c.table.ID)
	late := metastore.EndHistory{RequestID: c.id(), Until: map[catalog.TableID]uint64{c.table.ID: c.now()}}
	undrop := func() metastore.Answer {
		return c.do(metastore.CmdUndropTable, metastore.UndropTable{RequestID: c.id(), ID: c.table.ID, Schema: catalog.DefaultSchema, Name: "t"})
	}
	if back := mustAccept(t, undrop()).Table; back.WriteEpoch <= c.table.WriteEpoch {
		t.Errorf("the write epoch is still %d", back.WriteEpoch)
	}
	mustReject(t, undrop(), sqlstate.UndefinedTable)
	c.drop(c.table.ID)
	c.accept(metastore.CmdEndHistory, late)
	mustAccept(t, undrop())
}

func TestTablesWithoutHistoryAreRemovedAtOnce(t *testing.T) {
	c := newHistoryCase(t)
	c.drop(c.create(keptTable("hidden", 1), true).ID)
	brief := c.create(keptTable("brief", 1), true).ID
	c.accept(metastore.CmdCommitTransaction, metastore.CommitTransaction{RequestID: c.id(), Changes: []metastore.CatalogChange{{Publish: &metastore.PublishTable{ID: brief}}, {Drop: &metastore.DropRelations{IDs: []catalog.TableID{brief}}}}})
	c.accept(metastore.CmdLeaseGateway, metastore.LeaseGateway{RequestID: c.id(), Gateway: "g", UntilUnixMS: 1})
	c.drop(c.create(kept(metastoretest.TemporaryTable("g", "s", "t")), false).ID)
	c.alter(c.table.ID, metastore.AlterAction{Kind: metastore.AlterHistoryRetention, Retention: new(time.Duration)})
	c.alter(c.table.ID, metastore.AlterAction{Kind: metastore.AlterRenameTable, NewName: "u"})
	if former := c.s.Snapshot().Histories[c.table.ID].Former; len(former) != 0 {
		t.Errorf("former definitions: %+v", former)
	}
	c.drop(c.table.ID)
	old := c.create(keptTable("old", 1), false).ID
	if _, err := c.s.Apply(MetaCommand{Command: metastore.CmdDropTable, Body: fmt.Appendf(nil, `{"request_id":"released","id":%d}`, old)}); err != nil {
		t.Fatal(err)
	}
	if snapshot := c.s.Snapshot(); len(snapshot.Retired)+len(snapshot.Tables)+len(snapshot.Hidden) != 0 || len(snapshot.Dropped) != 4 {
		t.Errorf("retired %+v, dropped %+v", snapshot.Retired, snapshot.Dropped)
	}
}

func TestHistorySharesItsBoundsWhileTheGateIsClosed(t *testing.T) {
	c := newHistoryCase(t)
	for i := range historylimit.Shared.Tables + 20 {
		c.drop(c.create(keptTable(fmt.Sprint("loop", i), 1), false).ID)
		c.alter(c.table.ID, metastore.AlterAction{Kind: metastore.AlterRenameTable, NewName: fmt.Sprint("t", i)})
	}
	if s := c.s.Snapshot(); len(s.Retired) != historylimit.Shared.Tables+1 || len(s.Histories[c.table.ID].Former) != historylimit.Shared.Definitions {
		t.Errorf("%d retired tables and %d definitions", len(s.Retired), len(s.Histories[c.table.ID].Former))
	}
}

func TestRetiredTablesDoNotHoldANode(t *testing.T) {
	c := newHistoryCase(t)
	everywhere := c.create(keptTable("everywhere", 5), false)
	node := c.table.Tablets[0].Replicas[0].Node
	set := func(state metastore.NodeState) metastore.Answer {
		return c.do(membership.CmdSetNodeState, metastore.SetNodeState{RequestID: c.id(), Node: node, State: state})
	}
	mustReject(t, set(metastore.NodeDraining), sqlstate.ObjectNotInState)
	c.drop(everywhere.ID)
	mustAccept(t, c.move(0))
	c.drop(c.table.ID)
	mustAccept(t, set(metastore.NodeDraining))
	if s := c.s.Snapshot(); len(s.Retired) != 1 || s.Retired[0].Table.ID != c.table.ID {
		t.Errorf("only the table that can move should stay: %+v", s.Retired)
	}
	mustAccept(t, set(metastore.NodeRemoved))
	if s := c.s.Snapshot(); len(s.Retired) != 0 || s.Holds(node) != 0 {
		t.Errorf("after the removal: %+v", s.Retired)
	}
}

func TestAbridgedSnapshotsCanBeCompleted(t *testing.T) {
	c := newHistoryCase(t)
	a, b := c.create(keptTable("a", 1), false).ID, c.create(keptTable("b", 1), false).ID
	known, omitted, omittedTables := []*metastore.MetaSnapshot{c.s.Snapshot()}, 0, 0
	metastore.Succeed(known[0], nil)
	for _, step := range []func(){
		func() { c.create(keptTable("c", 1), false) },
		func() { c.drop(a) },
		func() { c.drop(c.table.ID) },
		func() { c.drop(b) },
		func() { mustAccept(t, c.repair(0)) },
		func() {
			c.accept(metastore.CmdUndropTable, metastore.UndropTable{RequestID: c.id(), ID: a, Schema: catalog.DefaultSchema, Name: "z"})
		},
		func() { c.drop(a) },
		func() {
			c.accept(metastore.CmdEndHistory, metastore.EndHistory{RequestID: c.id(), Until: map[catalog.TableID]uint64{b: c.now()}})
		},
	} {
		step()
		whole := c.s.Snapshot()
		metastore.Succeed(whole, known[len(known)-1])
		for _, old := range known {
			short := *whole.Abridge(old.Version)
			omitted += len(short.OmittedRetired)
			omittedTables += len(short.OmittedTables)
			if !short.Complete(old) || !slices.EqualFunc(short.Retired, whole.Retired, func(a, b metastore.RetiredTable) bool { return reflect.DeepEqual(a, b) }) {
				t.Errorf("version %d from %d: %+v, want %+v", whole.Version, old.Version, short.Retired, whole.Retired)
			}
			if !reflect.DeepEqual(short.Tables, whole.Tables) {
				t.Errorf("version %d from %d: %+v, want %+v", whole.Version, old.Version, short.Tables, whole.Tables)
			}
		}
		known = append(known, whole)
	}
	if omitted == 0 || omittedTables == 0 {
		t.Error("nothing was omitted")
	}
}
