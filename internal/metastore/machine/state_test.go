package machine

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/retention"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// applyTo runs one command through the encoding and the state.
func applyTo(t testing.TB, s *State, command string, request any) metastore.Answer {
	t.Helper()
	entry, err := EncodeEntry(command, request, NoClock)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := DecodeEntry(entry)
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := s.Apply(decoded)
	if err != nil {
		t.Fatal(err)
	}
	var answer metastore.Answer
	if err := json.Unmarshal(encoded, &answer); err != nil {
		t.Fatal(err)
	}
	return answer
}

func stateWithNodes(t testing.TB, n int) *State {
	s := NewState()
	for i := 1; i <= n; i++ {
		node := metastore.NodeInfo{ID: catalog.NodeID(i), RaftAddress: fmt.Sprintf("h:%d", i), FlightAddress: fmt.Sprintf("f:%d", i)}
		mustAccept(t, applyTo(t, s, membership.CmdRegisterNode, metastore.RegisterNode{RequestID: fmt.Sprintf("node%d", i), Node: node}))
	}
	return s
}

func mustAccept(t testing.TB, a metastore.Answer) metastore.Answer {
	t.Helper()
	if err := a.Err(); err != nil {
		t.Fatalf("rejected: %v", err)
	}
	return a
}

func mustReject(t testing.TB, a metastore.Answer, code sqlstate.Code) {
	t.Helper()
	if got := sqlstate.CodeOf(a.Err()); got != code {
		t.Fatalf("got %v, want SQLSTATE %s", a.Err(), code)
	}
}

func TestMetaCreateAssignsIdsAndPlacement(t *testing.T) {
	s := stateWithNodes(t, 3)
	a := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "a", Table: metastoretest.HashTable("a", 0, 6)}))
	table := a.Table
	if table.ID != journal.FirstTableID || table.Version != a.Version || a.Version != 4 || table.Replicas != 3 {
		t.Fatalf("table %+v at version %d", table, a.Version)
	}
	firsts := map[catalog.NodeID]int{}
	replicaIDs := map[uint64]bool{}
	for i, tablet := range table.Tablets {
		if tablet.ID != catalog.TabletID(journal.FirstTabletID+i) || tablet.Generation != 1 || len(tablet.Replicas) != 3 {
			t.Fatalf("tablet %+v", tablet)
		}
		firsts[tablet.Replicas[0].Node]++
		for _, r := range tablet.Replicas {
			if replicaIDs[r.ID] || r.ID == 0 {
				t.Fatalf("replica id %d twice", r.ID)
			}
			replicaIDs[r.ID] = true
		}
	}
	if want := map[catalog.NodeID]int{1: 2, 2: 2, 3: 2}; !cmp.Equal(firsts, want) {
		t.Fatalf("first replicas are not spread: %v", firsts)
	}
}

func TestMetaPlacementPrefersIdleNodes(t *testing.T) {
	s := stateWithNodes(t, 4)
	load := map[catalog.NodeID]int{}
	for i := range 8 {
		a := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: fmt.Sprint(i), Table: metastoretest.PlainTable(fmt.Sprint("t", i), 1)}))
		load[a.Table.Tablets[0].Replicas[0].Node]++
	}
	if want := map[catalog.NodeID]int{1: 2, 2: 2, 3: 2, 4: 2}; !cmp.Equal(load, want) {
		t.Fatalf("load %v", load)
	}
}

func TestMetaRejections(t *testing.T) {
	s := stateWithNodes(t, 2)
	visible := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "v", Table: metastoretest.PlainTable("v", 1)}))
	hidden := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "h", Table: metastoretest.PlainTable("v", 1), Hidden: true}))
	version := s.Counters.Version
	gap := metastoretest.HashTable("g", 1, 2)
	gap.Tablets[1].BucketLow++
	nullableKey := metastoretest.PlainTable("n", 1)
	nullableKey.PrimaryKey = []int{1}
	twice := metastoretest.PlainTable("d", 1)
	twice.Columns[1].Name = "k"
	kind := metastoretest.PlainTable("k", 1)
	kind.Partitioning.Kind = "spiral"
	ranges := metastoretest.PlainTable("r", 1)
	ranges.Partitioning = catalog.Partitioning{Kind: catalog.Range, Columns: []int{0}}
	ranges.Tablets = []catalog.Tablet{{KeyHigh: []byte{5}}, {KeyLow: []byte{6}}}
	for _, test := range []struct {
		name    string
		command string
		request any
		code    sqlstate.Code
	}{
		{"duplicate name", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "1", Table: metastoretest.PlainTable("v", 1)}, sqlstate.DuplicateTable},
		{"no request id", metastore.CmdCreateTable, metastore.CreateTable{Table: metastoretest.PlainTable("x", 1)}, sqlstate.InvalidParameter},
		{"no table", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "2"}, sqlstate.InvalidTableDefinition},
		{"too many replicas", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "3", Table: metastoretest.PlainTable("x", 3)}, sqlstate.InvalidParameter},
		{"bucket gap", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "4", Table: gap}, sqlstate.InvalidTableDefinition},
		{"nullable key", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "5", Table: nullableKey}, sqlstate.InvalidTableDefinition},
		{"column twice", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "6", Table: twice}, sqlstate.DuplicateColumn},
		{"unknown kind", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "7", Table: kind}, sqlstate.InvalidTableDefinition},
		{"range gap", metastore.CmdCreateTable, metastore.CreateTable{RequestID: "8", Table: ranges}, sqlstate.InvalidTableDefinition},
		{"publish unknown", metastore.CmdPublishTable, metastore.PublishTable{RequestID: "9", ID: 99}, sqlstate.UndefinedTable},
		{"publish visible", metastore.CmdPublishTable, metastore.PublishTable{RequestID: "10", ID: visible.Table.ID}, sqlstate.InvalidParameter},
		{"publish over", metastore.CmdPublishTable, metastore.PublishTable{RequestID: "11", ID: hidden.Table.ID}, sqlstate.DuplicateTable},
		{"drop unknown", metastore.CmdDropTable, metastore.DropTable{RequestID: "12", Schema: "public", Name: "nope"}, sqlstate.UndefinedTable},
		{"drop unknown id", metastore.CmdDropTable, metastore.DropTable{RequestID: "13", ID: 99}, sqlstate.UndefinedTable},
		{"node without id", membership.CmdRegisterNode, metastore.RegisterNode{RequestID: "14", Node: metastore.NodeInfo{RaftAddress: "x"}}, sqlstate.InvalidParameter},
		{"node without address", membership.CmdRegisterNode, metastore.RegisterNode{RequestID: "15", Node: metastore.NodeInfo{ID: 9}}, sqlstate.InvalidParameter},
		{"wrong type", metastore.CmdDropTable, map[string]any{"request_id": "16", "id": "one"}, sqlstate.InvalidParameter},
	} {
		t.Run(test.name, func(t *testing.T) {
			mustReject(t, applyTo(t, s, test.command, test.request), test.code)
			if s.Counters.Version != version {
				t.Fatalf("a rejected command changed the version to %d", s.Counters.Version)
			}
		})
	}
	mustReject(t, applyTo(t, NewState(), metastore.CmdCreateTable, metastore.CreateTable{RequestID: "1", Table: metastoretest.PlainTable("x", 1)}), sqlstate.CannotConnectNow)
}

func TestMetaPublishReplacesAtomically(t *testing.T) {
	s := stateWithNodes(t, 1)
	old := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "old", Table: metastoretest.PlainTable("t", 1)}))
	next := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "new", Table: metastoretest.PlainTable("t_new", 1), Hidden: true}))
	if _, ok := s.Snapshot().TableNamed("public", "t_new"); ok {
		t.Fatal("a hidden table is visible")
	}
	a := mustAccept(t, applyTo(t, s, metastore.CmdPublishTable, metastore.PublishTable{RequestID: "p", ID: next.Table.ID, Name: "t", Replace: true}))
	if a.Replaced != old.Table.ID || a.Table.Name != "t" || a.Table.Version != a.Version {
		t.Fatalf("answer %+v", a)
	}
	snap := s.Snapshot()
	if got, ok := snap.TableNamed("public", "t"); !ok || got.ID != next.Table.ID || len(snap.Tables) != 1 || len(snap.Hidden) != 0 {
		t.Fatalf("snapshot %+v", snap)
	}
}

func TestMetaIdsAreNeverReused(t *testing.T) {
	s := stateWithNodes(t, 1)
	tables, tablets := map[catalog.TableID]bool{}, map[catalog.TabletID]bool{}
	for i := range 20 {
		a := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: fmt.Sprint("c", i), Table: metastoretest.HashTable("t", 1, 2)}))
		if tables[a.Table.ID] {
			t.Fatalf("table id %d reused", a.Table.ID)
		}
		tables[a.Table.ID] = true
		for _, tablet := range a.Table.Tablets {
			if tablets[tablet.ID] {
				t.Fatalf("tablet id %d reused", tablet.ID)
			}
			tablets[tablet.ID] = true
		}
		mustAccept(t, applyTo(t, s, metastore.CmdDropTable, metastore.DropTable{RequestID: fmt.Sprint("d", i), Schema: "public", Name: "t"}))
	}
}

func TestMetaRepeatsReturnTheFirstAnswer(t *testing.T) {
	s := stateWithNodes(t, 1)
	create := metastore.CreateTable{RequestID: "same", Table: metastoretest.PlainTable("t", 1)}
	first := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, create))
	mustAccept(t, applyTo(t, s, metastore.CmdDropTable, metastore.DropTable{RequestID: "d", ID: first.Table.ID}))
	if again := applyTo(t, s, metastore.CmdCreateTable, create); !cmp.Equal(again, first) {
		t.Fatalf("repeat answered %+v, first %+v", again, first)
	}
	missing := metastore.DropTable{RequestID: "m", Schema: "public", Name: "later"}
	mustReject(t, applyTo(t, s, metastore.CmdDropTable, missing), sqlstate.UndefinedTable)
	mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "l", Table: metastoretest.PlainTable("later", 1)}))
	mustReject(t, applyTo(t, s, metastore.CmdDropTable, missing), sqlstate.UndefinedTable)
	for i := range retention.MetaAnswers + 10 {
		applyTo(t, s, metastore.CmdDropTable, metastore.DropTable{RequestID: fmt.Sprint("fill", i), ID: 12345})
	}
	if len(s.answers) != retention.MetaAnswers || len(s.order) != retention.MetaAnswers {
		t.Fatalf("%d answers remembered", len(s.answers))
	}
	mustAccept(t, applyTo(t, s, metastore.CmdDropTable, missing)) // forgotten, so run anew
}

// TestMetaReplaysAlike applies random commands to one state, and to another that
// is persisted and reloaded at random, and expects them never to differ.
func TestMetaReplaysAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		straight, reloaded := NewState(), NewState()
		stored := map[string][]byte{}
		for step := range rapid.IntRange(1, 60).Draw(t, "steps") {
			entry := drawCommand(t, step)
			command, err := DecodeEntry(entry)
			if err != nil {
				t.Fatal(err)
			}
			want, err := straight.Apply(command)
			if err != nil {
				t.Fatal(err)
			}
			got, err := reloaded.Apply(command)
			if err != nil {
				t.Fatal(err)
			}
			if string(got) != string(want) {
				t.Fatalf("answers differ:\n%s\n%s", got, want)
			}
			keys, values := reloaded.TakeDirty()
			for _, k := range keys {
				if values[k] == nil {
					delete(stored, k)
				} else {
					stored[k] = values[k]
				}
			}
			if rapid.Bool().Draw(t, "reload") {
				reloaded = reload(t, stored)
			}
		}
		a, _ := json.Marshal(straight.Snapshot())
		b, _ := json.Marshal(reloaded.Snapshot())
		if string(a) != string(b) || straight.Counters != reloaded.Counters || !slices.Equal(straight.order, reloaded.order) {
			t.Fatalf("states differ:\n%s\n%s", a, b)
		}
	})
}

func reload(t *rapid.T, stored map[string][]byte) *State {
	keys := make([]string, 0, len(stored))
	for k := range stored {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	s := NewState()
	for _, k := range keys {
		if err := s.Load([]byte(k), stored[k]); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func drawCommand(t *rapid.T, step int) []byte {
	id := fmt.Sprint("r", rapid.IntRange(0, step).Draw(t, "request"))
	name := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "name")
	table := catalog.TableID(rapid.IntRange(1, 8).Draw(t, "id"))
	node := rapid.IntRange(1, 4).Draw(t, "node")
	tablet := catalog.TabletID(journal.FirstTabletID + rapid.IntRange(0, 3).Draw(t, "tablet"))
	replica := uint64(rapid.IntRange(1, 12).Draw(t, "replica"))
	var command string
	var request any
	switch command = rapid.SampledFrom([]string{
		metastore.CmdCreateTable, metastore.CmdPublishTable, metastore.CmdDropTable, membership.CmdRegisterNode, jobs.CmdRepairReplica, jobs.CmdAskRepair, jobs.CmdVouchRepair, jobs.CmdFinishRepair,
		metastore.CmdCreateSchema, metastore.CmdDropSchema, metastore.CmdLeaseGateway, metastore.CmdEndSessions,
	}).Draw(t, "command"); command {
	case metastore.CmdCreateTable:
		definition := metastoretest.HashTable(name, rapid.IntRange(0, 3).Draw(t, "replicas"), 2)
		switch rapid.IntRange(0, 3).Draw(t, "schema") {
		case 0:
			definition.Schema = "a"
		case 1:
			definition.Temporary = &catalog.Temporary{Gateway: "g", Session: name}
			definition.Schema = definition.Temporary.TempSchema()
		}
		request = metastore.CreateTable{RequestID: id, Table: definition, Hidden: rapid.Bool().Draw(t, "hidden")}
	case metastore.CmdCreateSchema:
		request = metastore.CreateSchema{RequestID: id, Name: name}
	case metastore.CmdDropSchema:
		request = metastore.DropSchema{RequestID: id, Name: name, Cascade: rapid.Bool().Draw(t, "cascade")}
	case metastore.CmdLeaseGateway:
		request = metastore.LeaseGateway{RequestID: id, Gateway: "g", UntilUnixMS: int64(step + 1)}
	case metastore.CmdEndSessions:
		session := rapid.SampledFrom([]string{"", name}).Draw(t, "session")
		request = metastore.EndSessions{RequestID: id, Gateway: "g", Session: session, ExpiredUnixMS: int64(rapid.IntRange(0, step).Draw(t, "expired"))}
	case metastore.CmdPublishTable:
		request = metastore.PublishTable{RequestID: id, ID: table, Name: name, Replace: rapid.Bool().Draw(t, "replace")}
	case metastore.CmdDropTable:
		request = metastore.DropTable{RequestID: id, ID: table}
	case jobs.CmdRepairReplica:
		request = metastore.RepairReplica{RequestID: id, Tablet: tablet, Replica: replica}
	case jobs.CmdAskRepair:
		request = metastore.AskRepair{RequestID: id, Tablet: tablet, New: replica}
	case jobs.CmdVouchRepair:
		request = metastore.VouchRepair{RequestID: id, Tablet: tablet, New: replica, Round: 1, Replica: replica + 1}
	case jobs.CmdFinishRepair:
		request = metastore.FinishRepair{RequestID: id, Tablet: tablet, New: replica}
	default:
		request = metastore.RegisterNode{RequestID: id, Node: metastore.NodeInfo{ID: catalog.NodeID(node), RaftAddress: fmt.Sprint("h", node)}}
	}
	entry, err := EncodeEntry(command, request, NoClock)
	if err != nil {
		t.Fatal(err)
	}
	return entry
}

func TestMetaEntriesFailClosed(t *testing.T) {
	good, err := EncodeEntry(metastore.CmdDropTable, metastore.DropTable{RequestID: "x", ID: 1}, NoClock)
	if err != nil {
		t.Fatal(err)
	}
	for name, damage := range map[string]func([]byte) []byte{
		"empty":      func([]byte) []byte { return nil },
		"truncated":  func(b []byte) []byte { return b[:len(b)-1] },
		"magic":      func(b []byte) []byte { b[0] ^= 1; return b },
		"version":    func(b []byte) []byte { b[4] = metaFormat8 + 1; return b },
		"bit flip":   func(b []byte) []byte { b[len(b)-3] ^= 4; return b },
		"trailing":   func(b []byte) []byte { return append(b, ' ', '1') },
		"brace":      func(b []byte) []byte { return sealed(append(bytes.Clone(b[metaHeaderSize:]), '}')) },
		"short head": func(b []byte) []byte { return b[:6] },
	} {
		if _, err := DecodeEntry(damage(slices.Clone(good))); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	unknown, err := EncodeEntry("explode", struct{}{}, NoClock)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := DecodeEntry(unknown); err == nil {
		t.Error("an unknown command was accepted")
	}
}

func TestEntryFormatFollowsTheClustersVersion(t *testing.T) {
	for active, want := range map[int]byte{3: metaFormat7, 4: metaFormat7, 5: metaFormat7, 6: metaFormat8} {
		entry, err := EncodeEntryIn(compat.Cluster{Active: active}, metastore.CmdDropTable, metastore.DropTable{RequestID: "x", ID: 1}, NoClock)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := DecodeEntry(entry); err != nil || c.Command != metastore.CmdDropTable || entry[len(metaMagic)] != want {
			t.Errorf("version %d: format %d, %+v, %v", active, entry[len(metaMagic)], c, err)
		}
	}
}

// sealed puts a valid header in front of a payload.
func sealed(payload []byte) []byte {
	head := append([]byte(metaMagic), metaFormat)
	return append(binary.LittleEndian.AppendUint32(head, crc32.Checksum(payload, castagnoli)), payload...)
}

func FuzzDecodeMetaCommand(f *testing.F) {
	good, err := EncodeEntry(metastore.CmdCreateTable, metastore.CreateTable{RequestID: "x", Table: metastoretest.PlainTable("t", 1)}, NoClock)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add([]byte(metaMagic))
	f.Fuzz(func(t *testing.T, entry []byte) {
		command, err := DecodeEntry(entry)
		if err != nil {
			return
		}
		if _, err := NewState().Apply(command); err != nil {
			t.Fatalf("a readable command failed to apply: %v", err)
		}
	})
}
