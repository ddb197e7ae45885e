package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/metastoretest"
	"skein/internal/metastore/tableset"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

func TestSpreadPolicy(t *testing.T) {
	for _, tc := range []struct {
		workers        int
		size           metastore.Size
		keyed, keyless int
	}{
		{3, metastore.Size{Rows: 100_000, Bytes: 1 << 20}, 1, 1},
		{3, metastore.Size{Rows: 20e6, Bytes: 1}, 3, 3},
		{3, metastore.Size{Rows: 1000, Bytes: 64 << 20}, 3, 3},
		{3, metastore.Size{Rows: 60e6, Bytes: 2 << 30}, 3, 3},
		{3, metastore.Size{Rows: 1e9, Bytes: 1 << 30}, 3, 3},
		{3, metastore.Size{Rows: 1e6, Bytes: 10 << 30}, 3, 6},
		{1, metastore.Size{Rows: 1e9, Bytes: 2 << 30}, 1, 1},
		{1, metastore.Size{Rows: 1e9, Bytes: 4 << 30}, 1, 2},
		{50, metastore.Size{Rows: 3e6, Bytes: 1}, 32, 32},
		{3, metastore.Size{Rows: 1 << 62, Bytes: 1 << 62}, 3, metastore.MaxTablets},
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
	table := metastoretest.PlainTable("t", 1)
	table.PrimaryKey = nil
	table = mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "t", Table: table})).Table
	keyed := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "k", Table: metastoretest.HashTable("k", 1, 2)})).Table
	mustReject(t, applyTo(t, s, metastore.CmdAddTablets, metastore.AddTablets{RequestID: "keyed", Table: keyed.ID, Total: 3}), sqlstate.FeatureNotSupported)
	mustReject(t, applyTo(t, s, metastore.CmdAddTablets, metastore.AddTablets{RequestID: "many", Table: table.ID, Total: metastore.MaxTablets + 1}), sqlstate.ProgramLimitExceeded)
	for _, writer := range []string{"a", "b"} {
		mustAccept(t, applyTo(t, s, metastore.CmdAddTablets, metastore.AddTablets{RequestID: writer, Table: table.ID, Total: 3}))
	}
	now, nodes := s.tables.Stored(table.ID).Table, map[catalog.NodeID]bool{}
	for _, tablet := range now.Tablets {
		nodes[tablet.Replicas[0].Node] = true
	}
	if len(now.Tablets) != 3 || len(nodes) != 3 || now.Version != table.Version || now.LastAdded() != s.Counters.Version {
		t.Errorf("%+v", now)
	}
}

func TestMetaFormat1IsRead(t *testing.T) {
	for _, command := range []string{metastore.CmdAlterTable, metastore.CmdReshape, metastore.CmdSetSetting} {
		entry := sealed([]byte(`{"command":"` + command + `","body":{"request_id":"x"}}`))
		if c, err := DecodeEntry(entry); entry[len(metaMagic)] != 1 || err != nil || c.Command != command {
			t.Errorf("%s: %+v, %v", command, c, err)
		}
	}
}

func TestAddedColumnsAreBounded(t *testing.T) {
	testtier.LongSequential(t) // It encodes 64 MiB of metadata.
	wide := metastoretest.PlainTable("t", 1)
	wide.Columns[0].Default = strings.Repeat("x", 2*metastore.MaxTableBytes)
	s := NewState()
	s.tables.Put(&tableset.Record{Table: wide})
	if err := s.CheckColumnCapacity(metastore.AlterTable{Actions: []metastore.AlterAction{{Kind: metastore.AlterAddColumn}}}); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("adding a column: %v", err)
	}
	if err := s.CheckColumnCapacity(metastore.AlterTable{Actions: []metastore.AlterAction{{Kind: metastore.AlterDropColumn}}}); err != nil {
		t.Errorf("dropping a column: %v", err)
	}
}

// evenState is stateWithNodes with the gate compat.ColocationGroups open.
func evenState(t *testing.T, n int) *State {
	s := NewState()
	for i := 1; i <= n; i++ {
		node := metastore.NodeInfo{ID: catalog.NodeID(i), RaftAddress: fmt.Sprint("h:", i), FlightAddress: fmt.Sprint("f:", i), Compatibility: compat.Version}
		mustAccept(t, applyTo(t, s, membership.CmdRegisterNode, metastore.RegisterNode{RequestID: fmt.Sprint("node", i), Node: node}))
	}
	return s
}

func TestEvenSpreadPolicy(t *testing.T) {
	for _, tc := range []struct {
		workers       int
		spreadRows    string
		size          metastore.Size
		tablets, grid int
		large         bool
	}{
		{8, "", metastore.Size{Rows: 100_000}, 1, 1, false},
		{8, "", metastore.Size{Rows: 200_000}, 2, 3, false},
		{8, "", metastore.Size{Rows: 500_000}, 5, 8, false},
		{8, "", metastore.Size{Rows: 1_500_000}, 8, 8, true},
		{8, "", metastore.Size{Rows: 1000, Bytes: 64 << 20}, 8, 8, false},
		{2, "", metastore.Size{Rows: 1e9}, 2, 2, true},
		{1, "", metastore.Size{Rows: 1e9}, 1, 1, false},
		{100, "", metastore.Size{Rows: 2e6}, 24, 32, false},
		{100, "", metastore.Size{Rows: 1e9}, 100, 96, true},
		{8, "102400", metastore.Size{Rows: 200_000}, 8, 8, false},
		{8, "10000000", metastore.Size{Rows: 9e6}, 1, 1, false},
	} {
		s := evenState(t, tc.workers)
		mustAccept(t, applyTo(t, s, metastore.CmdSetSetting, metastore.SetSetting{RequestID: "set", Name: metastore.SettingSpreadRows, Value: tc.spreadRows, Reset: tc.spreadRows == ""}))
		p, _ := s.Snapshot().SpreadPolicy(&catalog.Table{})
		if tablets, grid, large := p.Tablets(tc.size), p.Grid(tc.size), p.Large(tc.size); tablets != tc.tablets || grid != tc.grid || large != tc.large {
			t.Errorf("%+v: got %d, %d and %v", tc, tablets, grid, large)
		}
	}
}

// A write that sends each run to the smallest tablet is even wherever it ends, once its table is large.
func TestRunsKeepTabletsEven(t *testing.T) {
	for workers := 2; workers <= 8; workers++ {
		p, _ := evenState(t, workers).Snapshot().SpreadPolicy(&catalog.Table{})
		var rows []uint64
		for total := (metastore.Size{}); total.Rows < 20e6; {
			rows = append(rows, make([]uint64, p.KeylessTablets(total)-len(rows))...)
			at := slices.Index(rows, slices.Min(rows))
			run := p.NextRun(total, rows[at], 128<<10)
			rows[at], total.Rows = rows[at]+run, total.Rows+run
			if run < 16<<10 || p.Large(total) && float64(slices.Max(rows))*float64(workers) > 1.16*float64(total.Rows) {
				t.Fatalf("after a run of %d rows the tablets have %v", run, rows)
			}
		}
	}
}

// Each tablet that a table gains is led by another node.
func TestAddedTabletsHaveTheirOwnLeaders(t *testing.T) {
	for workers := 3; workers <= 8; workers++ {
		s, table := evenState(t, workers), metastoretest.PlainTable("t", 3)
		table.PrimaryKey = nil
		table = mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "t", Table: table})).Table
		leaders := map[catalog.NodeID]bool{}
		for total := 1; total <= workers; total++ {
			mustAccept(t, applyTo(t, s, metastore.CmdAddTablets, metastore.AddTablets{RequestID: fmt.Sprint(total), Table: table.ID, Total: total}))
			leaders[s.tables.Stored(table.ID).Table.Tablets[total-1].Replicas[0].Node] = true
		}
		if len(leaders) != workers {
			t.Errorf("%d workers: leaders %v", workers, leaders)
		}
	}
}

func TestTablesAreCreatedColocated(t *testing.T) {
	for open, s := range map[bool]*State{true: evenState(t, 4), false: stateWithNodes(t, 4)} {
		create := func(name string, tablets int) *catalog.Table {
			return mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: name, Table: metastoretest.HashTable(name, 3, tablets)})).Table
		}
		a, small := create("a", 4), create("small", 1)
		leader := a.Tablets[0].Replicas[2].Node
		mustAccept(t, applyTo(t, s, membership.CmdReportTablets, metastore.ReportTablets{Node: leader, Tablets: []metastore.TabletReport{{Tablet: a.Tablets[0].ID}}}))
		b := create("b", 4)
		same := slices.EqualFunc(a.Tablets, b.Tablets, func(x, y catalog.Tablet) bool { return slices.Equal(sortedNodes(&x), sortedNodes(&y)) })
		if same != open || open && b.Tablets[0].Replicas[0].Node != leader {
			t.Errorf("gate open: %v\n%+v\n%+v", open, a.Tablets, b.Tablets)
		}
		if other := create("other", 1); slices.Equal(sortedNodes(&small.Tablets[0]), sortedNodes(&other.Tablets[0])) {
			t.Errorf("tables of one tablet share the nodes %+v", other.Tablets)
		}
	}
}
