package gateway

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/auth"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/ingest"
	"skein/gateway/internal/statement"
	"skein/gateway/internal/stmtstate"
	"skein/internal/metastore"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// engineFixture is a gateway over fake workers that serves no protocol.
type engineFixture struct {
	*gatewaytest.Cluster
	*Server
	t *testing.T
}

// newEngineFixture asks for passwords if there are users.
func newEngineFixture(t *testing.T, users ...metastore.User) *engineFixture {
	t.Helper()
	workers := gatewaytest.NewCluster(t, 1)
	workers.Metadata.Load().Users = users
	g, err := New(Config{Workers: workers.Addresses(), Logger: slog.New(slog.DiscardHandler), SpillDir: t.TempDir(), Authenticate: users != nil, rules: planByTablet})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := g.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	workers.Eventually("the gateway knows the workers", func() bool { return g.Ready() == nil })
	return &engineFixture{workers, g, t}
}

// connection is the least that a client protocol does.
type connection struct {
	*engine.Conn
	engine *engine.Engine
	t      *testing.T
}

func (f *engineFixture) connect(id auth.Identity) *connection {
	f.t.Helper()
	conn, err := f.engine.Connect(f.t.Context(), id, "127.0.0.1")
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			f.t.Error(err)
		}
	})
	return &connection{conn, f.engine, f.t}
}

// call returns the context of a call that lasts until the test ends.
func (c *connection) call() context.Context {
	ctx, done, err := c.Call()
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(done)
	return ctx
}

// textRows is a statement.ResultWriter that keeps the first column as text.
type textRows struct {
	column  arrow.DataType
	values  []string
	closed  bool
	notices []string
}

func (r *textRows) Begin(_ context.Context, _ stmtstate.State, schema *coordinator.ResultSchema) error {
	if s := schema.Stream.Schema(); s.NumFields() > 0 {
		r.column = s.Field(0).Type
	}
	return nil
}

func (r *textRows) Write(b *columnar.Batch) error {
	for i := range b.Rows() {
		if b.Sel != nil {
			i = int(b.Sel[i])
		}
		r.values = append(r.values, fmt.Sprint(datum.At(b.Cols[0], i)))
	}
	return nil
}

func (r *textRows) Close() error {
	r.closed = true
	return nil
}

func (c *connection) execute(ctx context.Context, st *compiler.Statement, args [][]*planner.Literal) (*textRows, error) {
	rows := &textRows{}
	return rows, c.engine.Execute(ctx, nil, st, args, nil, func(ctx context.Context, r engine.Result) error {
		defer r.Query.Close()
		rows.notices = r.Notices()
		return c.engine.Fetch(ctx, r.Query.ID, r.Query, rows)
	})
}

func (c *connection) run(text string) (rows *textRows, err error) {
	ctx, done, err := c.Call()
	if err != nil {
		return nil, err
	}
	defer done()
	st, err := c.engine.Compile(ctx, nil, text)
	if err == nil {
		rows, err = c.execute(ctx, st, nil)
	}
	return rows, c.engine.Report(ctx, err)
}

func (c *connection) returns(text string, want ...string) {
	c.t.Helper()
	if rows, err := c.run(text); err != nil || !slices.Equal(rows.values, want) || !rows.closed {
		c.t.Fatalf("%s returned %+v, %v, want %q", text, rows, err, want)
	}
}

func (c *connection) fails(text string, want sqlstate.Code) {
	c.t.Helper()
	if _, err := c.run(text); err == nil || sqlstate.CodeOf(err) != want {
		c.t.Fatalf("%s ended with %v, want %s", text, err, want)
	}
}

func (c *connection) is(want engine.Status) {
	c.t.Helper()
	if got, err := c.engine.Status(c.call()); got != want || err != nil {
		c.t.Fatalf("the transaction's status is %d, %v, want %d", got, err, want)
	}
}

const divisionByZero sqlstate.Code = "22012"

func TestEngineKeepsSettingsBySession(t *testing.T) {
	f := newEngineFixture(t)
	a, b := f.connect(auth.Identity{}), f.connect(auth.Identity{})
	a.returns("SET TIME ZONE 'Europe/Oslo'")
	a.returns("SHOW timezone", "Europe/Oslo")
	b.returns("SHOW timezone", "UTC")

	ctx := a.call()
	in, err := f.engine.Session(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.engine.Set(ctx, in, "timezone", nil); err != nil {
		t.Fatal(err)
	}
	a.returns("SHOW timezone", "UTC")
	if err := f.engine.SetSchema(ctx, in, "nowhere"); sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
		t.Errorf("a schema that does not exist: %v", err)
	}
	if err := f.engine.SetSchema(ctx, in, "pg_catalog"); err != nil {
		t.Fatal(err)
	}
	if _, schema, err := f.engine.Settings(ctx); schema != "pg_catalog" || err != nil {
		t.Errorf("the schema is %q, %v", schema, err)
	}
}

func TestEngineStreamsRowsOfWorkers(t *testing.T) {
	f := newEngineFixture(t)
	c := f.connect(auth.Identity{})
	for kind, query := range fakeQueries {
		rows, err := c.run(query)
		if err != nil || len(rows.values) != 3*gatewaytest.TabletRows || !arrow.TypeEqual(rows.column, catalog.BigInt) {
			t.Fatalf("%s: %v", kind, err)
		}
	}
	f.MustEndAll()
}

func bigInts(values ...int64) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "id", Type: catalog.BigInt}}, nil))
	b.Field(0).(*array.Int64Builder).AppendValues(values, nil)
	return b.NewRecordBatch()
}

func TestEnginePreparesAndBinds(t *testing.T) {
	f := newEngineFixture(t)
	c, driver := f.connect(auth.Identity{}), engine.PlainDriver{}
	ctx := c.call()
	p := &engine.Prepared{Definition: engine.Definition{Text: "SELECT $1::bigint + 1 AS next"}}
	st, err := f.engine.Prepare(ctx, nil, p, driver)
	if err != nil {
		t.Fatal(err)
	}
	if len(st.Params()) != 1 || !arrow.TypeEqual(st.Params()[0], catalog.BigInt) || st.Schema().Field(0).Name != "next" {
		t.Fatalf("it takes %v and returns %v", st.Params(), st.Schema())
	}
	var args arrowconv.Arguments
	if err := args.Append(bigInts(4, 6)); err != nil {
		t.Fatal(err)
	}
	// The second is what another gateway makes of the definition.
	for _, p := range []*engine.Prepared{p, {Definition: p.Definition}} {
		if described, err := f.engine.Describe(ctx, nil, p, arrowconv.Arguments{}, driver); err != nil || !described.Schema().Equal(st.Schema()) {
			t.Fatalf("described as %v, %v", described, err)
		}
		bound, sets, err := f.engine.Bind(ctx, nil, p, args, driver)
		if err != nil {
			t.Fatal(err)
		}
		if rows, err := c.execute(ctx, bound, sets); err != nil || !slices.Equal(rows.values, []string{"5", "7"}) {
			t.Errorf("got %v, %v", rows.values, err)
		}
	}

	p = &engine.Prepared{Definition: engine.Definition{Text: "SELECT * FROM t WHERE id > $1"}}
	if _, err := f.engine.Prepare(ctx, nil, p, driver); err != nil {
		t.Fatal(err)
	}
	f.ChangeTable(func(table *catalog.Table) {
		table.Columns, table.Version = append(slices.Clone(table.Columns), catalog.Column{ID: 2, Name: "more", Type: catalog.Text}), 2
	})
	if _, err := f.cluster.Fresh(ctx); err != nil {
		t.Fatal(err)
	}
	if _, _, err := f.engine.Bind(ctx, nil, p, args, driver); sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
		t.Errorf("after a change of its result: %v", err)
	}
}

func TestEngineTransactionWithAnError(t *testing.T) {
	f := newEngineFixture(t)
	c, other := f.connect(auth.Identity{}), f.connect(auth.Identity{})
	c.is(engine.Idle)
	c.returns("BEGIN")
	c.is(engine.Active)
	other.is(engine.Idle)
	c.fails("SELECT 1 / (n - 1) FROM generate_series(1, 2) g(n)", divisionByZero)
	c.is(engine.Active) // The statement is undone alone.
	c.returns("COMMIT")
	c.is(engine.Idle)

	ctx := c.call()
	f.engine.BeginAborted(ctx, sqlstate.New(sqlstate.SerializationFailure, "a conflict"))
	c.is(engine.Aborted)
	if _, err := c.run("SELECT 1"); err == nil { // This error may still be the cause.
		t.Error("an aborted transaction ran a statement")
	}
	c.fails("SELECT 1", sqlstate.FailedTransaction)
	c.returns("ROLLBACK")
	c.is(engine.Idle)

	handle, err := f.engine.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.engine.Savepoint(ctx, handle, bind.Savepoint, "before"); err != nil {
		t.Fatal(err)
	}
	if err := f.engine.Savepoint(ctx, handle, bind.Release, "before"); err != nil {
		t.Fatal(err)
	}
	if err := f.engine.Savepoint(ctx, handle, bind.RollbackTo, "before"); err == nil {
		t.Error("rolled back to a released savepoint")
	}
	c.is(engine.Active)
	if err := f.engine.Commit(ctx, handle); err != nil {
		t.Fatal(err)
	}
	c.is(engine.Idle)
	if err := f.engine.Commit(ctx, handle); sqlstate.CodeOf(err) != sqlstate.NoActiveTransaction {
		t.Errorf("a second commit: %v", err)
	}
}

func TestEngineRunsScripts(t *testing.T) {
	f := newEngineFixture(t)
	c := f.connect(auth.Identity{})
	c.returns("SET TIME ZONE 'Asia/Tokyo'; SELECT id FROM t; SHOW timezone", "Asia/Tokyo")
	// The script has begun the transaction, so its failure rolls it back.
	c.fails("BEGIN; SELECT 1 / (n - 1) FROM generate_series(1, 2) g(n); SET TIME ZONE 'UTC'", divisionByZero)
	c.is(engine.Idle)
	if rows, err := c.run("SELECT sum(7::bigint) / 2; SELECT 1"); err != nil || len(rows.notices) != 1 {
		t.Errorf("the notice of a leading division: %+v, %v", rows, err)
	}

	ctx := c.call()
	st, err := f.engine.Compile(ctx, nil, "SELECT 1; SET TIME ZONE 'UTC'")
	if err != nil {
		t.Fatal(err)
	}
	full := sqlstate.New(sqlstate.TooManyRequests, "no room for the result")
	if err := f.engine.Execute(ctx, nil, st, nil, func(context.Context) error { return full }, nil); sqlstate.CodeOf(err) != full.Code {
		t.Errorf("a refused reservation: %v", err)
	}
	c.returns("SHOW timezone", "Asia/Tokyo")
}

// A fetch names no transaction, and this client has no session that would.
func TestScriptFailsInItsNamedTransaction(t *testing.T) {
	f, ctx := newEngineFixture(t), t.Context()
	handle, err := f.engine.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer f.engine.Rollback(ctx, handle)
	tx, err := f.engine.Transaction(ctx, handle)
	if err != nil {
		t.Fatal(err)
	}
	st, err := f.engine.Compile(ctx, tx, "SELECT 1; SELECT 1 / (n - 1) FROM generate_series(1, 2) g(n)")
	if err != nil {
		t.Fatal(err)
	}
	var q *statement.Query
	if err := f.engine.Execute(ctx, tx, st, nil, nil, func(_ context.Context, r engine.Result) error { q = r.Query; return nil }); err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	if err := f.engine.Fetch(ctx, q.ID, q, &textRows{}); !strings.Contains(fmt.Sprint(err), "have run in the open transaction") {
		t.Errorf("the last query ended with %v", err)
	}
}

func TestEngineIngestNamesItsFault(t *testing.T) {
	f := newEngineFixture(t)
	ctx := f.connect(auth.Identity{}).call()
	for want, request := range map[sqlstate.Code]ingest.Request{
		sqlstate.DuplicateTable:   {Table: "t", IfExists: ingest.FailIfExists},
		sqlstate.UndefinedTable:   {Table: "u"},
		sqlstate.InvalidParameter: {Table: "t", IfMissing: 9},
	} {
		rows := bigInts(1)
		from, err := array.NewRecordReader(rows.Schema(), []arrow.RecordBatch{rows})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.engine.Ingest(ctx, nil, request, from); sqlstate.CodeOf(err) != want {
			t.Errorf("%+v: %v, want %s", request, err, want)
		}
	}
}

// stall starts a query that the worker holds up, and returns its id at the worker and its outcome.
func (f *engineFixture) stall(c *connection) (id string, ended <-chan error) {
	started, outcome := make(chan string, 8), make(chan error, 1)
	f.Workers[0].OnStart = func(ctx context.Context, r *pb.StartRequest) error {
		started <- r.GetQueryId()
		<-ctx.Done()
		return nil
	}
	go func() {
		_, err := c.run("SELECT id FROM t")
		outcome <- err
	}()
	return <-started, outcome
}

func TestEngineCancels(t *testing.T) {
	for _, how := range []string{"connection", "id"} {
		t.Run(how, func(t *testing.T) {
			f := newEngineFixture(t)
			c := f.connect(auth.Identity{})
			id, ended := f.stall(c)
			if how == "connection" {
				c.Cancel()
			} else if found, err := f.engine.Cancel(f.connect(auth.Identity{}).call(), f.queries.List()[0].ID); !found || err != nil {
				t.Fatalf("cancelled: %t, %v", found, err)
			}
			if err := <-ended; sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
				t.Errorf("the query ended with %v", err)
			}
			f.Eventually("the worker is told", func() bool { return f.Workers[0].Cancelled(id) })
			c.returns("SELECT 1", "1")
		})
	}
}

func TestEngineCloseReleasesEverything(t *testing.T) {
	hash, err := auth.Hash("open sesame")
	if err != nil {
		t.Fatal(err)
	}
	f := newEngineFixture(t, metastore.User{ID: 1, Name: "ann", PasswordHash: hash, ConnectionLimit: new(1)})
	if _, err := f.engine.Authenticate(t.Context(), "ann", "", "127.0.0.1"); sqlstate.CodeOf(err) != sqlstate.InvalidPassword {
		t.Errorf("a wrong password: %v", err)
	}
	ann, err := f.engine.Authenticate(t.Context(), "ann", "open sesame", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	c := f.connect(ann)
	c.returns("SELECT current_user", "ann")
	if _, err := f.engine.Connect(t.Context(), ann, "127.0.0.1"); sqlstate.CodeOf(err) != sqlstate.TooManyConnections {
		t.Errorf("a second connection: %v", err)
	}
	c.returns("BEGIN")
	id, ended := f.stall(c)
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("the query ended with %v", err)
	}
	if _, err := c.run("SELECT 1"); err == nil {
		t.Error("a closed connection ran a statement")
	}
	f.Eventually("nothing is left", func() bool {
		return f.Workers[0].Cancelled(id) && f.sessions.Count() == 0 && len(f.queries.List()) == 0 && f.ledger.Stats().Held == admission.Cost{}
	})
	f.engine.Drain(t.Context()) // It waits for open transactions.
	f.connect(ann).returns("SELECT 1", "1")
}

func TestEngineChecksTheLoginOfEachCall(t *testing.T) {
	root := metastore.User{ID: 1, Name: "root", Superuser: true}
	id := auth.Identity{User: root.Name, UserID: root.ID, Superuser: true}
	f := newEngineFixture(t, root)
	setUser := func(u metastore.User) {
		next := *f.Metadata.Load()
		next.Users, next.Version = []metastore.User{u}, next.Version+1
		f.Metadata.Store(&next)
		if _, err := f.cluster.Fresh(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := f.engine.Connect(t.Context(), auth.Identity{}, "127.0.0.1"); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
		t.Errorf("a connection without a user: %v", err)
	}
	for change, edit := range map[string]func(*metastore.User){
		"NOSUPERUSER":       func(u *metastore.User) { u.Superuser = false },
		"NOLOGIN":           func(u *metastore.User) { u.NoLogin = true },
		"a new password":    func(u *metastore.User) { u.Credential++ },
		"a drop":            func(u *metastore.User) { u.ID, u.Name = 2, "other" },
		"a drop and create": func(u *metastore.User) { u.ID = 2 },
	} {
		setUser(root)
		c := f.connect(id)
		c.returns("SELECT 1", "1")
		changed := root
		edit(&changed)
		setUser(changed)
		if _, err := c.run("SELECT 1"); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
			t.Errorf("a statement after %s: %v", change, err)
		}
	}
}

func TestEngineDrainWaitsForTransactions(t *testing.T) {
	f := newEngineFixture(t)
	c, late := f.connect(auth.Identity{}), f.connect(auth.Identity{})
	c.returns("BEGIN")
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		f.engine.Drain(t.Context())
	}()
	f.Eventually("the gateway drains", f.engine.Draining)
	if _, err := late.run("SELECT 1; SELECT 2"); err == nil || !strings.Contains(err.Error(), "stopping") {
		t.Errorf("a new script: %v", err)
	}
	select {
	case <-drained:
		t.Fatal("Drain has returned while a transaction is open")
	default:
	}
	c.returns("SELECT 1; COMMIT")
	<-drained
}
