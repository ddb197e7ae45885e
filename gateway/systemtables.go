package gateway

import (
	"cmp"
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/activity"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/mirrorstate"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/gateway/system"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// systemTables is the TableReader of the coordinator. It serves only system tables, because a gateway has no tablets.
type systemTables struct {
	gw        *Server
	snap      *cluster.Snapshot
	tx        *txn.Transaction // of the query, or nil
	statement stmtstate.State
}

func (g *Server) systemTables(state stmtstate.State, tx *txn.Transaction, snap *cluster.Snapshot) exec.TableReader {
	return systemTables{g, snap, tx, state}
}

// OpenScan makes the rows of a system table.
func (s systemTables) OpenScan(ctx context.Context, scan *planner.TabletScan, _ int) ([]exec.Operator, error) {
	if !scan.Table.System {
		return nil, sqlstate.New(sqlstate.InternalError, "a tablet scan was planned on the coordinator")
	}
	fields := make([]arrow.Field, len(scan.Projection))
	for i, c := range scan.Projection {
		column := &scan.Table.Columns[c]
		fields[i] = arrow.Field{Name: column.Name, Type: catalog.PhysicalType(column.Type), Nullable: column.Nullable}
	}
	schema := arrow.NewSchema(fields, nil)
	if stored, err := s.gw.history.Open(ctx, s.gw.checker.Queries(s.statement), s.reader(ctx), scan, schema); err != nil {
		return nil, err
	} else if stored != nil {
		return []exec.Operator{stored}, nil
	}
	if system.ShowsPositions(scan.Table) || system.ShowsGateways(scan.Table) || system.ShowsExpiry(scan.Table, s.snap.Meta) {
		var err error
		if s.snap, err = s.gw.cluster.Fresh(ctx); err != nil {
			return nil, err
		}
	}
	if system.ShowsHealth(scan.Table) || system.ShowsLiveRows(scan.Table) {
		s.snap = s.gw.cluster.Monitor.Polled(ctx)
	}
	if system.ShowsReplicas(scan.Table) {
		s.snap = s.gw.cluster.Monitor.Opened(ctx, s.snap)
	}
	in, err := s.gw.sessions.CachedScope(ctx, s.tx)
	if err != nil {
		return nil, err
	}
	if scan.Table.Schema == system.Schema && scan.Table.Name == "transactions" {
		s.gw.txns.RefreshWaits(ctx)
	}
	state := s.state(ctx)
	// pg_stats reveals column values, so it must use the current privileges and not the transaction's snapshot.
	if state.PostgreSQL && scan.Table.Schema != system.Schema && scan.Table.Name != "pg_stats" && !system.ShowsPositions(scan.Table) {
		state.Meta = cmp.Or(s.fixedCatalog(ctx), state.Meta)
	}
	state.Role, state.Path = in.Role, in.UsablePath(state.Meta, true)
	if owner, ok := bind.OwnerIn(ctx); ok {
		state.Role = owner
	}
	if system.ShowsColumnTypes(scan.Table) {
		state.Meta = new(*state.Meta)
		state.Meta.Views = s.gw.compiler.WithLakeTypes(ctx, s.statement, in, state.Meta.Views)
	}
	if system.ShowsMirrors(scan.Table) {
		if state.Mirrors, err = s.mirrors(ctx, state.Role); err != nil {
			return nil, err
		}
	}
	rows, err := system.Read(scan.Table, state)
	if err != nil {
		return nil, err
	}
	columns := make([]*columnar.Vector, len(scan.Projection))
	for i, c := range scan.Projection {
		columns[i] = rows.Cols[c]
	}
	return []exec.Operator{&heldBatch{schema, &columnar.Batch{Len: rows.Len, Cols: columns}}}, nil
}

// mirrors reads the committed state of the mirrors. It starts again if a state table changes.
func (s systemTables) mirrors(ctx context.Context, role string) (list []system.MirrorTable, err error) {
	err = retry.Usual.Do(ctx, s.gw.cluster.Pause(s.statement, s.tx), func(retry.Attempt) (bool, error) {
		list, err = mirrorstate.Read(ctx, s.gw.checker.Queries(s.statement), s.gw.cluster.Current().Meta, role)
		return retry.NeedsReplan(err) || sqlstate.CodeOf(err) == sqlstate.UndefinedTable, err
	})
	return list, err
}

// reader returns the identity that decides which statements and connections are visible: the caller, or in a REFRESH
// the view's owner.
func (s systemTables) reader(ctx context.Context) Identity {
	owner, ok := bind.OwnerIn(ctx)
	if !ok {
		return s.gw.cfg.Identify(ctx)
	}
	user, _ := s.snap.Meta.User(owner)
	return Identity{User: owner, UserID: user.ID, Superuser: user.Superuser}
}

// fixedCatalog returns the metadata of a read-only transaction under REPEATABLE READ, or nil. It takes the
// snapshot if there is none.
func (s systemTables) fixedCatalog(ctx context.Context) *metastore.MetaSnapshot {
	settings, err := s.gw.sessions.Settings(ctx, s.tx)
	t, _ := s.gw.sessions.Transaction(ctx, s.tx) // Any error has also been returned by Settings.
	if err != nil || !sessionctx.FixesCatalog(t, settings) {
		return nil
	}
	return t.Snapshot.Catalog()
}

func (s systemTables) state(ctx context.Context) *system.State {
	state := &system.State{Meta: s.gw.sessions.Catalog(ctx, s.tx, s.snap.Meta), Status: s.snap.Status(), Stats: func(t *catalog.Table) planner.TableStats { return s.snap.Stats(t.ID) }}
	who := s.reader(ctx)
	state.Version, state.User = s.gw.cfg.Version, who.User
	state.Activity = func() []activity.Interval { return s.gw.activity.Intervals(time.Now()) }
	state.Unconfirmed, state.Logins = s.gw.cluster.Lease.Unconfirmed(), s.gw.cfg.Authenticate
	state.Temporary = s.gw.sessions.TemporaryOwner(ctx)
	if settings, err := s.gw.sessions.Settings(ctx, s.tx); err == nil { // If the session has ended, the call has already reported that.
		state.Isolation, state.PostgreSQL = settings.DefaultIsolation, settings.PostgreSQL
		state.Settings = func() []session.Description {
			in, _ := s.gw.sessions.Session(ctx)
			return settings.Describe(s.gw.sessions.Shown(ctx, in, s.gw.sessions.Defaults(ctx, in)))
		}
	}
	asking, _ := s.gw.sessions.Session(ctx)
	for _, p := range asking.AllPrepared() {
		listed := system.PreparedStatement{Name: p.Name, Text: p.Text, At: p.At, ParamTypes: p.ParamTypes, ResultTypes: p.ResultTypes}
		if listed.Parsed = p.Parsed != nil; listed.Parsed {
			listed.Text = p.Parsed.Source()
		}
		state.Prepared = append(state.Prepared, listed)
	}
	for _, cursor := range asking.Cursors() {
		c := cursor.Info()
		state.Cursors = append(state.Cursors, system.Cursor{Name: c.Name, Text: c.Text, Hold: c.Hold, Binary: c.Binary, At: c.At})
	}
	for _, q := range s.gw.queries.List() {
		state.Queries = append(state.Queries, system.Query{ID: q.ID, User: q.User, Text: q.TextFor(who), Started: q.Started, PostgreSQL: q.OfPostgreSQL()})
	}
	state.Connections = func() []system.Connection { return s.gw.postgres.Activity(who) }
	state.Recent = func() (list []system.RecentQuery) {
		for _, q := range s.gw.queries.History.List(who) {
			list = append(list, system.RecentQuery{
				ID: q.ID, User: q.User, Kind: q.Kind, Text: q.Text, Started: q.Started, Took: q.Took, Rows: q.Rows, Code: q.Code, Error: q.Error,
			})
		}
		return list
	}
	for _, t := range s.gw.txns.List() {
		state.Transactions = append(state.Transactions, system.Transaction(t))
	}
	return state
}

// heldBatch is an operator over a batch that is in memory already.
type heldBatch struct {
	schema *arrow.Schema
	batch  *columnar.Batch // nil once it is emitted
}

func (h *heldBatch) Schema() *arrow.Schema { return h.schema }

func (h *heldBatch) Next(ctx context.Context) (*columnar.Batch, error) {
	b := h.batch
	h.batch = nil
	return b, ctx.Err()
}

func (h *heldBatch) Close() error { return nil }
