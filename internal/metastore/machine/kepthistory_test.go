package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/historylimit"
	"skein/internal/metastore/membership"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// newCaseOf is a cluster of three nodes whose active version is the given one.
func newCaseOf(t *testing.T, version compat.Gate) *busyCase {
	v := versioned{NewState(), t}
	v.workers(int(version), int(version), 1, 2, 3)
	return &busyCase{t: t, s: v.State}
}

func ownedTable(name, owner string, retention time.Duration) *catalog.Table {
	t := keptTable(name, 1)
	t.ACL, t.HistoryRetention = privilege.OwnedBy(owner), &retention
	return t
}

func TestChurnEndsOnlyItsOwnHistoryAndSaysSo(t *testing.T) {
	defer func(b historylimit.Bounds) { historylimit.Each = b }(historylimit.Each)
	historylimit.Each.Tables, historylimit.Each.DefinitionBytes = 10, 4000
	c := newCaseOf(t, compat.KeptHistory)
	var spared []catalog.TableID
	for _, table := range []*catalog.Table{ownedTable("longer", "ann", 720*time.Hour), ownedTable("shorter", "ann", time.Minute), ownedTable("other", "bob", time.Hour)} {
		id := c.create(table, false).ID
		c.alter(id, metastore.AlterAction{Kind: metastore.AlterRenameTable, NewName: table.Name + "2"})
		c.drop(id)
		spared = append(spared, id)
	}
	var dropped, renamed []string
	busy := c.create(ownedTable("busy", "ann", time.Hour), false).ID
	for i := range 120 {
		id := c.create(ownedTable(fmt.Sprint("scratch", i), "ann", time.Hour), false).ID
		dropped = append(dropped, c.accept(metastore.CmdDropTable, metastore.DropTable{RequestID: c.id(), ID: id}).Ended.All()...)
		rename := metastore.AlterTable{RequestID: c.id(), ID: busy, Actions: []metastore.AlterAction{{Kind: metastore.AlterRenameTable, NewName: fmt.Sprint("busy", i)}}}
		renamed = append(renamed, c.accept(metastore.CmdAlterTable, rename).Ended.All()...)
	}
	s := c.s.Snapshot()
	for _, id := range spared {
		if r, ok := s.RetiredByID(id); !ok || len(s.Histories[id].Former) != 1 {
			t.Errorf("table %d has lost history: %+v", id, r)
		}
	}
	if len(s.Retired) != 3+11 || len(dropped) != 120-11 || !strings.Contains(dropped[0], "public.scratch0 ") || len(renamed) != 120-len(s.Histories[busy].Former) {
		t.Errorf("%d retired tables, %d and %d notices", len(s.Retired), len(dropped), len(renamed))
	}
}

func TestDrainLowersTheReplicasOfRetiredTables(t *testing.T) {
	c := newCaseOf(t, compat.KeptHistory)
	id, other := c.create(keptTable("t", 3), false).ID, c.create(keptTable("u", 3), false).ID
	c.drop(id)
	c.drop(other)
	set := func(state metastore.NodeState) metastore.Answer {
		return c.accept(membership.CmdSetNodeState, metastore.SetNodeState{RequestID: c.id(), Node: 3, State: state})
	}
	set(metastore.NodeDraining)
	if r, _ := c.s.Snapshot().RetiredByID(id); r.Table == nil || r.Table.Replicas != 2 {
		t.Fatalf("during the drain: %+v", r)
	}
	set(metastore.NodeActive)
	if back := c.accept(metastore.CmdUndropTable, metastore.UndropTable{RequestID: c.id(), ID: id, Schema: catalog.DefaultSchema, Name: "t"}); back.Table.Replicas != 3 {
		t.Errorf("it is back with %d replicas", back.Table.Replicas)
	}
	c.drop(id)
	if notices := set(metastore.NodeRemoved).Ended.All(); len(notices) != 2 {
		t.Errorf("the removal of a node that was not drained tells %q", notices)
	}
}

func TestUndropWaitsForCheckedKeys(t *testing.T) {
	c := newCaseOf(t, compat.KeptHistory)
	parent := keptTable("parent", 1)
	parent.PrimaryKey, parent.Columns[0].Nullable = []int{0}, false
	parent = c.create(parent, false)
	lock := func() *metastore.ParentLocks {
		locked := c.accept(metastore.CmdLockTable, metastore.LockTable{RequestID: c.id(), ID: parent.ID, Version: c.s.tables.Relation(parent.ID).Version}).Table
		return &metastore.ParentLocks{Epochs: []uint64{locked.Lock.Epoch}}
	}
	child, lost := keptTable("child", 1), lock()
	child.ForeignKeys = []catalog.ForeignKey{{Name: "up", Columns: []int{1}, Parent: parent.ID, ParentColumns: []int{1}}}
	child = c.accept(metastore.CmdCreateTable, metastore.CreateTable{RequestID: c.id(), Table: child, ParentLocks: lost}).Table
	c.accept(metastore.CmdUnlockTable, metastore.UnlockTable{RequestID: c.id(), ID: parent.ID, Epoch: lost.Epochs[0]})
	c.drop(child.ID)
	ended, held, keys := c.now(), lock(), []metastore.CheckedKey{{ChildKey: metastore.ChildKey{Child: child.ID, Key: child.ForeignKeys[0]}}}
	undrop := func(checked metastore.CheckedKeys) metastore.Answer {
		return c.accept(metastore.CmdUndropTable, metastore.UndropTable{RequestID: c.id(), ID: child.ID, Schema: catalog.DefaultSchema, Name: "child", Checked: &checked})
	}
	for name, checked := range map[string]metastore.CheckedKeys{"unchecked": {Ended: ended, Locks: held}, "lost lock": {Ended: ended, Keys: keys, Locks: lost}, "earlier drop": {Ended: ended - 1, Keys: keys, Locks: held}} {
		if a := undrop(checked); a.Table != nil || len(a.Undropped.Keys) != 1 || c.s.tables.Relation(child.ID) != nil {
			t.Fatalf("%s: %+v", name, a)
		}
	}
	a := undrop(metastore.CheckedKeys{Ended: ended, Keys: keys, Locks: held})
	if p := c.s.tables.Relation(parent.ID); len(a.Table.ForeignKeys) != 1 || len(a.Undropped.Keys) != 0 || p.Lock != nil || p.WriteEpoch != held.Epochs[0] {
		t.Errorf("child %+v, parent %+v", a.Table, p)
	}
}

func TestLaterGrantsDoNotOpenAReplacedTable(t *testing.T) {
	for _, version := range []compat.Gate{compat.KeptHistory - 1, compat.KeptHistory} {
		c := newCaseOf(t, version)
		change := func(ch privilege.Change) {
			c.accept(metastore.CmdChangeAccess, metastore.ChangeAccess{RequestID: c.id(), Change: ch})
		}
		grant := func(id catalog.TableID, revoke bool, roles ...string) {
			change(privilege.Change{Action: privilege.OnObjects, Revoke: revoke, Objects: []privilege.Object{{Kind: privilege.Table, ID: uint64(id)}}, Grantees: roles})
		}
		replace := func() catalog.TableID {
			return c.accept(metastore.CmdPublishTable, metastore.PublishTable{RequestID: c.id(), ID: c.create(keptTable("t", 1), true).ID, Replace: true}).Table.ID
		}
		all := []string{"early", "member", "late", "again", "joiner", "team"}
		for _, name := range all {
			c.accept(metastore.CmdPutUser, metastore.PutUser{RequestID: c.id(), Name: name, Create: true, NoLogin: new(true)})
		}
		change(privilege.Change{Action: privilege.OnRoles, Revoke: true, Roles: []string{privilege.AllAccess}, Grantees: []string{privilege.Public}})
		first := c.create(keptTable("t", 1), false).ID
		grant(first, false, "early", "again", "team")
		change(privilege.Change{Action: privilege.OnRoles, Roles: []string{"team"}, Grantees: []string{"member"}})
		second := replace()
		grant(second, true, "again")
		grant(second, false, "again", "late", "early")
		change(privilege.Change{Action: privilege.OnRoles, Roles: []string{"team"}, Grantees: []string{"joiner", "member"}})
		expect := func(want ...string) {
			t.Helper()
			s := c.s.Snapshot()
			got := slices.DeleteFunc(slices.Clone(all), func(role string) bool {
				_, err := s.PastColumns(s.AccessOf(role), first)
				return sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege
			})
			if !slices.Equal(got, want) {
				t.Errorf("version %d: %v may read, want %v", version, got, want)
			}
		}
		if version < compat.KeptHistory {
			expect("early", "member", "again", "joiner", "team")
			_, records := c.s.TakeDirty()
			for key, value := range records {
				if key[0] == 'J' || strings.Contains(string(value), `"seal"`) {
					t.Errorf("the gate is closed, but record %q is %s", key, value)
				}
			}
			continue
		}
		expect("early", "member", "team")
		c.drop(second) // The first table takes the grants of the second when that is forgotten.
		c.accept(metastore.CmdEndHistory, metastore.EndHistory{RequestID: c.id(), Until: map[catalog.TableID]uint64{second: c.now()}})
		c.restart()
		expect("early", "member", "team")
	}
}
