package meta

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

func TestSpreadPolicy(t *testing.T) {
	for _, tc := range []struct {
		workers        int
		size           Size
		keyed, keyless int
	}{
		{3, Size{Rows: 2e6, Bytes: 1 << 20}, 1, 1},
		{3, Size{Rows: 20e6, Bytes: 1}, 3, 3},
		{3, Size{Rows: 1000, Bytes: 64 << 20}, 3, 3},
		{3, Size{Rows: 60e6, Bytes: 2 << 30}, 6, 6},
		{3, Size{Rows: 1e9, Bytes: 1 << 30}, 21, 21},
		{3, Size{Rows: 1e6, Bytes: 10 << 30}, 3, 6},
		{1, Size{Rows: 1e9, Bytes: 2 << 30}, 1, 1},
		{1, Size{Rows: 1e9, Bytes: 4 << 30}, 1, 2},
		{50, Size{Rows: 3e6, Bytes: 1}, 8, 8},
		{3, Size{Rows: 1 << 62, Bytes: 1 << 62}, MaxTablets, MaxTablets},
	} {
		p, _ := stateWithNodes(t, tc.workers).Snapshot().SpreadPolicy(&catalog.Table{})
		if keyed, keyless := p.Tablets(tc.size), p.KeylessTablets(tc.size); keyed != tc.keyed || keyless != tc.keyless {
			t.Errorf("%+v: got %d and %d", tc, keyed, keyless)
		}
	}
}

// New tablets avoid the table's own nodes, even if those carry the least.
func TestAddedTabletsCoverAllNodes(t *testing.T) {
	s := stateWithNodes(t, 3)
	table := consensustest.PlainTable("t", 1)
	table.PrimaryKey = nil
	table = mustAccept(t, applyTo(t, s, CmdCreateTable, CreateTable{RequestID: "t", Table: table})).Table
	keyed := mustAccept(t, applyTo(t, s, CmdCreateTable, CreateTable{RequestID: "k", Table: consensustest.HashTable("k", 1, 2)})).Table
	mustReject(t, applyTo(t, s, CmdAddTablets, AddTablets{RequestID: "keyed", Table: keyed.ID, Total: 3}), sqlstate.FeatureNotSupported)
	mustReject(t, applyTo(t, s, CmdAddTablets, AddTablets{RequestID: "many", Table: table.ID, Total: MaxTablets + 1}), sqlstate.ProgramLimitExceeded)
	for _, writer := range []string{"a", "b"} {
		mustAccept(t, applyTo(t, s, CmdAddTablets, AddTablets{RequestID: writer, Table: table.ID, Total: 3}))
	}
	now, nodes := s.tables.byID[table.ID].Table, map[catalog.NodeID]bool{}
	for _, tablet := range now.Tablets {
		nodes[tablet.Replicas[0].Node] = true
	}
	if len(now.Tablets) != 3 || len(nodes) != 3 || now.Version != table.Version || now.LastAdded() != s.counters.Version {
		t.Errorf("%+v", now)
	}
}

func TestMetaFormat1IsRead(t *testing.T) {
	for _, command := range []string{CmdAlterTable, CmdReshape, CmdSetSetting} {
		entry := sealed([]byte(`{"command":"` + command + `","body":{"request_id":"x"}}`))
		if c, err := DecodeEntry(entry); entry[len(metaMagic)] != 1 || err != nil || c.Command != command {
			t.Errorf("%s: %+v, %v", command, c, err)
		}
	}
}

func TestAddedColumnsAreBounded(t *testing.T) {
	testtier.LongSequential(t) // It encodes 64 MiB of metadata.
	wide := consensustest.PlainTable("t", 1)
	wide.Columns[0].Default = strings.Repeat("x", 2*MaxTableBytes)
	s := &MetaSnapshot{Tables: []*catalog.Table{wide}}
	if err := CheckColumnCapacity(s, AlterTable{Actions: []AlterAction{{Kind: AlterAddColumn}}}); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("adding a column: %v", err)
	}
	if err := CheckColumnCapacity(s, AlterTable{Actions: []AlterAction{{Kind: AlterDropColumn}}}); err != nil {
		t.Errorf("dropping a column: %v", err)
	}
}
