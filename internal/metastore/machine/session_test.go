package machine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

func tableIn(schema, name string) *catalog.Table {
	t := metastoretest.PlainTable(name, 1)
	t.Schema = schema
	return t
}

func TestMetaSchemas(t *testing.T) {
	s := stateWithNodes(t, 1)
	n := 0
	do := func(command string, request any) metastore.Answer { return applyTo(t, s, command, request) }
	id := func() string { n++; return fmt.Sprint("r", n) }
	create := func(table *catalog.Table, hidden bool) metastore.Answer {
		return do(metastore.CmdCreateTable, metastore.CreateTable{RequestID: id(), Table: table, Hidden: hidden})
	}
	mustReject(t, create(tableIn("a", "t"), false), sqlstate.InvalidSchemaName)
	before := s.Counters.Version
	first := mustAccept(t, do(metastore.CmdCreateSchema, metastore.CreateSchema{RequestID: "one", Name: "a"}))
	if again := mustAccept(t, do(metastore.CmdCreateSchema, metastore.CreateSchema{RequestID: "one", Name: "a"})); first.Version != before+1 || again.Version != first.Version {
		t.Errorf("versions %d, %d after %d", first.Version, again.Version, before)
	}
	for name, code := range map[string]sqlstate.Code{
		"a": sqlstate.DuplicateSchema, "public": sqlstate.DuplicateSchema, "": sqlstate.InvalidSchemaName,
		"pg_x": sqlstate.ReservedName, "skein": sqlstate.ReservedName, "information_schema": sqlstate.ReservedName,
		"nul\x00": sqlstate.InvalidByteSequence,
	} {
		mustReject(t, do(metastore.CmdCreateSchema, metastore.CreateSchema{RequestID: id(), Name: name}), code)
	}
	mustAccept(t, do(metastore.CmdCreateSchema, metastore.CreateSchema{RequestID: id(), Name: "b"}))
	table := mustAccept(t, create(tableIn("a", "t"), false)).Table
	hidden := mustAccept(t, create(tableIn("b", "h"), true)).Table
	mustAccept(t, create(tableIn("public", "t"), false))
	mustReject(t, alterIn(t, s, table.ID, id(), metastore.AlterAction{Kind: metastore.AlterSetSchema, NewName: "public"}), sqlstate.DuplicateTable)
	mustReject(t, alterIn(t, s, table.ID, id(), metastore.AlterAction{Kind: metastore.AlterSetSchema, NewName: "nowhere"}), sqlstate.InvalidSchemaName)
	mustAccept(t, alterIn(t, s, table.ID, id(), metastore.AlterAction{Kind: metastore.AlterSetSchema, NewName: "b"}))
	if _, ok := s.Snapshot().TableNamed("a", "t"); ok {
		t.Error("the table is still in its former schema")
	}
	mustAccept(t, do(metastore.CmdDropSchema, metastore.DropSchema{RequestID: id(), Name: "a"}))
	mustReject(t, do(metastore.CmdDropSchema, metastore.DropSchema{RequestID: id(), Name: "a"}), sqlstate.InvalidSchemaName)
	mustReject(t, do(metastore.CmdDropSchema, metastore.DropSchema{RequestID: id(), Name: "b"}), sqlstate.DependentObjects)
	mustReject(t, do(metastore.CmdDropSchema, metastore.DropSchema{RequestID: id(), Name: "public", Cascade: true}), sqlstate.FeatureNotSupported)
	reloadSchemas(t, s)
	mustAccept(t, do(metastore.CmdDropSchema, metastore.DropSchema{RequestID: id(), Name: "b", Cascade: true}))
	if snap := s.Snapshot(); snap.HasSchema("b") || !snap.HasSchema("public") || len(snap.Tables) != 1 {
		t.Errorf("schemas %v, %d tables", snap.Schemas, len(snap.Tables))
	}
	// What was filled meanwhile has nowhere to appear.
	mustReject(t, do(metastore.CmdPublishTable, metastore.PublishTable{RequestID: id(), ID: hidden.ID}), sqlstate.InvalidSchemaName)
}

// reloadSchemas checks that the records hold all of the state's schemas and leases.
func reloadSchemas(t *testing.T, s *State) {
	t.Helper()
	again := NewState()
	keys, values := s.TakeDirty()
	for _, key := range keys {
		if values[key] == nil {
			continue
		}
		if err := again.Load([]byte(key), values[key]); err != nil {
			t.Fatal(err)
		}
	}
	if have, read := s.Snapshot(), again.Snapshot(); !slices.Equal(have.Schemas, read.Schemas) || !slices.Equal(metastore.GatewayLeases(have), metastore.GatewayLeases(read)) {
		t.Errorf("read back %v and %v, have %v and %v", read.Schemas, metastore.GatewayLeases(read), have.Schemas, metastore.GatewayLeases(have))
	}
}

func TestMetaTemporaryTables(t *testing.T) {
	s := stateWithNodes(t, 1)
	n := 0
	do := func(command string, request any) metastore.Answer { return applyTo(t, s, command, request) }
	id := func() string { n++; return fmt.Sprint("r", n) }
	create := func(table *catalog.Table, hidden bool) metastore.Answer {
		return do(metastore.CmdCreateTable, metastore.CreateTable{RequestID: id(), Table: table, Hidden: hidden})
	}
	mustReject(t, create(metastoretest.TemporaryTable("g", "s", "t"), false), sqlstate.CannotConnectNow)
	version := s.Counters.Version
	mustAccept(t, do(metastore.CmdLeaseGateway, metastore.LeaseGateway{RequestID: id(), Gateway: "g", UntilUnixMS: 1000}))
	mustAccept(t, do(metastore.CmdLeaseGateway, metastore.LeaseGateway{RequestID: id(), Gateway: "g", UntilUnixMS: 900}))
	mustAccept(t, do(metastore.CmdLeaseGateway, metastore.LeaseGateway{RequestID: id(), Gateway: "other", UntilUnixMS: 5000}))
	mustReject(t, do(metastore.CmdLeaseGateway, metastore.LeaseGateway{RequestID: id(), Gateway: "", UntilUnixMS: 900}), sqlstate.InvalidParameter)
	if leases := metastore.GatewayLeases(s.Snapshot()); s.Counters.Version != version || leases[0].Gateway != "g" || leases[0].UntilUnixMS != 1000 {
		t.Errorf("version %d after %d, lease %+v", s.Counters.Version, version, leases[0])
	}
	wrong := metastoretest.TemporaryTable("g", "s", "t")
	wrong.Schema = "public"
	mustReject(t, create(wrong, false), sqlstate.InvalidTableDefinition)
	mustAccept(t, create(metastoretest.TemporaryTable("g", "s", "t"), false))
	mustAccept(t, create(metastoretest.TemporaryTable("g", "s", "filling"), true))
	mustAccept(t, create(metastoretest.TemporaryTable("g", "s2", "t"), false))
	mustAccept(t, create(metastoretest.TemporaryTable("other", "s3", "t"), false))
	mustAccept(t, create(metastoretest.PlainTable("t", 1), false))
	reloadSchemas(t, s)

	mustAccept(t, do(metastore.CmdEndSessions, metastore.EndSessions{RequestID: id(), Gateway: "g", Session: "s"}))
	left := func(want ...string) {
		t.Helper()
		var got []string
		for r := range s.tables.All() {
			got = append(got, r.Table.Schema)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	left("pg_temp_s2", "pg_temp_s3", "public")
	// A lease that was renewed meanwhile has not ended.
	mustAccept(t, do(metastore.CmdEndSessions, metastore.EndSessions{RequestID: id(), Gateway: "g", ExpiredUnixMS: 999}))
	left("pg_temp_s2", "pg_temp_s3", "public")
	mustAccept(t, do(metastore.CmdEndSessions, metastore.EndSessions{RequestID: id(), Gateway: "g", ExpiredUnixMS: 1000}))
	left("pg_temp_s3", "public")
	if leases := metastore.GatewayLeases(s.Snapshot()); len(leases) != 1 {
		t.Errorf("leases %v", leases)
	}
	mustReject(t, create(metastoretest.TemporaryTable("g", "s", "t"), false), sqlstate.CannotConnectNow)
	mustAccept(t, do(metastore.CmdEndSessions, metastore.EndSessions{RequestID: id(), Gateway: "other"}))
	left("public")
}
