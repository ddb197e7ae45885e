package e2e

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	pb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"skein/e2e/internal/harness"
)

// alternating sends each call over the next connection.
type alternating struct {
	conns []*grpc.ClientConn
	calls atomic.Uint64
}

func (a *alternating) next() *grpc.ClientConn { return a.conns[a.calls.Add(1)%uint64(len(a.conns))] }

func (a *alternating) Invoke(ctx context.Context, method string, request, reply any, options ...grpc.CallOption) error {
	return a.next().Invoke(ctx, method, request, reply, options...)
}

func (a *alternating) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	return a.next().NewStream(ctx, desc, method, options...)
}

// alternatingClient has gRPC's default message limit.
func alternatingClient(t *testing.T, addresses ...string) *flightsql.Client {
	t.Helper()
	all := &alternating{}
	for _, address := range addresses {
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		all.conns = append(all.conns, conn)
	}
	return &flightsql.Client{Client: flight.NewClientFromConn(all, nil), Alloc: memory.DefaultAllocator}
}

// fetchColumn fetches a result. It returns the values of the first column, or the error's text.
func fetchColumn(t *testing.T, c *flightsql.Client, info *flight.FlightInfo) string {
	t.Helper()
	r, err := c.DoGet(harness.Context(t), info.Endpoint[0].Ticket)
	if err != nil {
		return err.Error()
	}
	defer r.Release()
	var values []string
	for r.Next() {
		for i := range int(r.RecordBatch().NumRows()) {
			values = append(values, strings.Clone(r.RecordBatch().Column(0).ValueStr(i)))
		}
	}
	if r.Err() != nil {
		return r.Err().Error()
	}
	return strings.Join(values, " ")
}

// argumentRow holds BIGINT and TEXT parameters.
func argumentRow(values ...any) arrow.RecordBatch {
	var fields []arrow.Field
	var columns []arrow.Array
	for _, v := range values {
		var dt arrow.DataType = arrow.PrimitiveTypes.Int64
		if _, text := v.(string); text {
			dt = arrow.BinaryTypes.String
		}
		b := array.NewBuilder(memory.DefaultAllocator, dt)
		_ = b.AppendValueFromString(fmt.Sprint(v)) // the type fits the value
		fields, columns = append(fields, arrow.Field{Type: dt}), append(columns, b.NewArray())
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, 1)
}

func mustPrepare(t *testing.T, c *flightsql.Client, sql string) *flightsql.PreparedStatement {
	t.Helper()
	p, err := c.Prepare(harness.Context(t), sql)
	if err != nil {
		t.Fatalf("%.80s: %v", sql, err)
	}
	return p
}

// runPrepared is fetchColumn for one execution of a prepared statement.
func runPrepared(t *testing.T, c *flightsql.Client, p *flightsql.PreparedStatement, values ...any) string {
	t.Helper()
	if len(values) > 0 {
		p.SetParameters(argumentRow(values...))
	}
	info, err := p.Execute(harness.Context(t))
	if err != nil {
		return err.Error()
	}
	return fetchColumn(t, c, info)
}

func TestHandlesOnAnyGateway(t *testing.T) {
	t.Parallel()
	cluster := harness.StartClusterOf(t, 1, 1)
	worker := cluster.WorkerFlights[0]
	second := harness.FreePorts(t, 1)[0]
	startSecond := func() *harness.Process {
		return harness.Start(t, "gateway", "--workers", worker, "--flight", second, "--http", "")
	}
	gateway := startSecond()
	a, b, both := alternatingClient(t, cluster.Flight), alternatingClient(t, second), alternatingClient(t, cluster.Flight, second)
	harness.Eventually(t, "a cluster that serves", func(ctx context.Context) error {
		_, err := a.ExecuteUpdate(ctx, "CREATE TABLE IF NOT EXISTS t (id BIGINT PRIMARY KEY, n BIGINT)")
		return err
	})
	mustExecute(t, b, "INSERT INTO t VALUES (1, 10), (2, 20); CREATE SEQUENCE s; CREATE SEQUENCE other; CREATE TABLE log (a TEXT)")
	const onlyIssuer = "only from the gateway that described it"
	large := strings.Repeat("x", 2<<20)

	t.Run("statements", func(t *testing.T) {
		for _, tc := range []struct {
			sql, want string
			values    []any
		}{
			{"SELECT sum(n) FROM t", "30", nil},
			{"SELECT n FROM t WHERE id = ?", "20", []any{2}},
			{"SELECT ? + ?", "5", []any{2, 3}},
			{"SELECT upper(?)", "Ä'", []any{"ä'"}},
			{"SHOW TimeZone", "UTC", nil},
			{"UPDATE t SET n = n WHERE id = ? RETURNING n", "10", []any{1}},
			{"DELETE FROM t WHERE id = ?", "", []any{9}},
			{"SELECT 1; SELECT 2", "2", nil},
		} {
			p := mustPrepare(t, both, tc.sql)
			for range 3 {
				if got := runPrepared(t, both, p, tc.values...); got != tc.want {
					t.Errorf("%s: got %q, want %q", tc.sql, got, tc.want)
				}
			}
		}
		p := mustPrepare(t, both, "SELECT ? + 0")
		for i := range 6 {
			if got := runPrepared(t, both, p, i); got != fmt.Sprint(i) {
				t.Errorf("parameter %d came back as %q", i, got)
			}
		}
	})

	t.Run("no write runs twice", func(t *testing.T) {
		for sql, want := range map[string]string{
			"INSERT INTO log VALUES ('a') RETURNING a":                             "a",
			"INSERT INTO log VALUES ('b'); SELECT 7":                               "7",
			"WITH w AS (INSERT INTO log VALUES ('c') RETURNING a) SELECT a FROM w": "c",
			"INSERT INTO log VALUES ('d') RETURNING repeat(a, 2000000)":            onlyIssuer,
			"SELECT (SELECT nextval('s')) FROM t WHERE id = 1":                     "1",
			"SELECT repeat(setval('other', 7)::text, 2000000)":                     onlyIssuer,
		} {
			info := mustExecute(t, a, sql)
			renewed, err := a.RenewFlightEndpoint(harness.Context(t), &flight.RenewFlightEndpointRequest{Endpoint: info.Endpoint[0]})
			if err != nil {
				t.Fatal(err)
			}
			info.Endpoint[0] = renewed
			for range 2 {
				fetchColumn(t, a, info)
				if got := fetchColumn(t, b, info); got != want && (want != onlyIssuer || !strings.Contains(got, want)) {
					t.Errorf("%s: got %.200q, want %q", sql, got, want)
				}
			}
		}
		explained := mustExecute(t, a, "EXPLAIN ANALYZE INSERT INTO log VALUES ('e')")
		if here, there := fetchColumn(t, a, explained), fetchColumn(t, b, explained); here != there {
			t.Errorf("one ticket gave %q and %q", here, there)
		}
		if got := fetchColumn(t, a, mustExecute(t, a, "SELECT string_agg(a, '' ORDER BY a) || nextval('s') FROM log")); got != "abcde2" {
			t.Errorf("the writes left %q", got)
		}
	})

	t.Run("large parameters stay on their gateway", func(t *testing.T) {
		for c, want := range map[*flightsql.Client]string{a: fmt.Sprint(len(large)), both: "more than 1 MiB"} {
			if got := runPrepared(t, c, mustPrepare(t, c, "SELECT length(?)"), large); !strings.Contains(got, want) {
				t.Errorf("got %.300q, want %q", got, want)
			}
		}
		if got := runPrepared(t, both, mustPrepare(t, both, "SELECT length('"+large[:1_000_000]+"')")); got != "1000000" {
			t.Errorf("a long text returns %.300q", got)
		}
	})

	t.Run("changed handles are refused", func(t *testing.T) {
		info := mustExecute(t, a, "SELECT 1234")
		info.Endpoint[0].Ticket.Ticket = bytes.Replace(info.Endpoint[0].Ticket.Ticket, []byte("1234"), []byte("1235"), 1)
		handle := bytes.Replace(mustPrepare(t, a, "SELECT 1234").Handle(), []byte("1234"), []byte("1235"), 1)
		for _, c := range []*flightsql.Client{a, b} {
			for _, got := range []string{fetchColumn(t, c, info), runPrepared(t, c, flightsql.NewPreparedStatement(c, handle))} {
				if !strings.Contains(got, "did not issue it") {
					t.Errorf("got %q", got)
				}
			}
		}
	})

	t.Run("a ticket keeps its meaning", func(t *testing.T) {
		mustExecute(t, a, "CREATE SCHEMA other; CREATE TABLE other.t (id BIGINT PRIMARY KEY, n BIGINT); CREATE TABLE wide (a INT)")
		inSession := sessionClient(t, cluster.Flight)
		setOption(t, inSession, "schema", "other")
		infos := []*flight.FlightInfo{mustExecute(t, inSession, "SELECT count(*) FROM t"), mustExecute(t, a, "SELECT * FROM wide")}
		mustExecute(t, a, "ALTER TABLE wide ADD COLUMN b INT")
		for _, info := range infos {
			if got := fetchColumn(t, b, info); !strings.Contains(got, "other columns or session settings") {
				t.Errorf("got %q", got)
			}
		}
	})

	t.Run("a client that ignores the new handle", func(t *testing.T) {
		ctx, handle := harness.Context(t), mustPrepare(t, a, "SELECT ? + 0").Handle()
		command, _ := anypb.New(&pb.CommandPreparedStatementQuery{PreparedStatementHandle: handle})
		packed, _ := proto.Marshal(command)
		for c, again := range map[*flightsql.Client]string{a: "4", b: "08P01"} {
			put, err := c.Client.DoPut(ctx)
			if err != nil {
				t.Fatal(err)
			}
			row := argumentRow(4)
			w := flight.NewRecordWriter(put, ipc.WithSchema(row.Schema()))
			w.SetFlightDescriptor(&flight.FlightDescriptor{Type: flight.DescriptorCMD, Cmd: packed})
			if err := w.Write(row); err != nil || put.CloseSend() != nil {
				t.Fatal(err)
			}
			if _, err := put.Recv(); err != nil {
				t.Fatal(err)
			}
			p := flightsql.NewPreparedStatement(c, handle)
			if first, next := runPrepared(t, c, p), runPrepared(t, c, p); first != "4" || !strings.Contains(next, again) {
				t.Errorf("got %q, then %q", first, next)
			}
		}
	})

	t.Run("restart", func(t *testing.T) {
		p, info := mustPrepare(t, b, "SELECT n FROM t WHERE id = ?"), mustExecute(t, b, "SELECT sum(n) FROM t")
		gateway.Stop()
		startSecond()
		restarted := alternatingClient(t, second)
		if got := runPrepared(t, restarted, flightsql.NewPreparedStatement(restarted, p.Handle()), 1); got != "10" {
			t.Errorf("the prepared statement returns %q", got)
		}
		if got := fetchColumn(t, restarted, info); got != "30" {
			t.Errorf("the ticket returns %q", got)
		}
	})
}

// Results fit into gRPC's default message size, whether the gateway encodes or forwards them.
func TestResultMessagesFitTheDefaultLimit(t *testing.T) {
	t.Parallel()
	c := alternatingClient(t, harness.StartDev(t, ":memory:").Flight)
	mustExecute(t, c, "CREATE TABLE wide AS SELECT i, repeat('x', 2500) || i AS a FROM generate_series(1, 4000) g(i)")
	for _, sql := range []string{
		"SELECT * FROM wide",
		"SELECT * FROM wide ORDER BY i DESC",
		"SELECT to_json(a) FROM wide",
		"SELECT ARRAY[CASE WHEN i <= 8 THEN repeat(a, 400) ELSE '' END] FROM wide ORDER BY i",
		"UPDATE wide SET i = i RETURNING a",
	} {
		if rows, err := fetched(harness.Context(t), c, mustExecute(t, c, sql)); rows != 4000 || err != nil {
			t.Errorf("%s: %d rows, %v", sql, rows, err)
		}
	}
}

// A search for a bare name finds no system table that needs its schema.
func TestListingsOfSystemTableNames(t *testing.T) {
	t.Parallel()
	c := alternatingClient(t, harness.StartDev(t, ":memory:").Flight)
	mustExecute(t, c, "CREATE TABLE jobs (a INT)")
	for i, tc := range []struct {
		filter *flightsql.GetTablesOpts
		want   string
	}{
		{&flightsql.GetTablesOpts{TableNameFilterPattern: new("users")}, ""},
		{&flightsql.GetTablesOpts{TableNameFilterPattern: new("key_column_usage")}, ""},
		{&flightsql.GetTablesOpts{TableNameFilterPattern: new("jobs")}, "public"},
		{&flightsql.GetTablesOpts{TableNameFilterPattern: new("pg_class")}, "pg_catalog"},
		{&flightsql.GetTablesOpts{TableNameFilterPattern: new("job%")}, "public skein"},
		{&flightsql.GetTablesOpts{TableNameFilterPattern: new("users"), DbSchemaFilterPattern: new("skein")}, "skein"},
		{&flightsql.GetTablesOpts{TableNameFilterPattern: new("users"), TableTypes: []string{"SYSTEM TABLE"}}, "skein"},
	} {
		info, err := c.GetTables(harness.Context(t), tc.filter)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(stringsIn(t, c, info, "db_schema_name"), " "); got != tc.want {
			t.Errorf("listing %d has the schemas %q, want %q", i, got, tc.want)
		}
	}
}
