package gateway

import (
	"cmp"
	"context"
	"strings"
	"time"

	"skein/catalog"
	"skein/exec"
	"skein/gateway/internal/activity"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/mirrorstate"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/systemscan"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/gateway/system"
	"skein/internal/base/rules"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// systemTables is the TableReader of the coordinator. It serves only system tables, because a gateway has no tablets.
type systemTables struct {
	gw    *Server
	snap  *cluster.Snapshot
	at    uint64 // the read timestamp of the query, or 0 for that of its transaction
	env   txn.Env
	scans *systemscan.Reader
}

func (g *Server) systemTables(env txn.Env, at uint64, snap *cluster.Snapshot, plan *planner.Plan, budget *exec.Budget) exec.TableReader {
	s := systemTables{gw: g, snap: snap, at: at, env: env}
	if !env.Rules.On(rules.SystemLookup) {
		plan = nil
	}
	s.scans = &systemscan.Reader{Plan: plan, State: s.stateFor, Budget: budget}
	return s
}

// OpenScan makes the rows of a system table.
func (s systemTables) OpenScan(ctx context.Context, scan *planner.TabletScan, _ int) ([]exec.Operator, error) {
	if !scan.Table.System {
		return nil, sqlstate.New(sqlstate.InternalError, "a tablet scan was planned on the coordinator")
	}
	if !system.Computed(scan.Table) {
		databaseOID := func() int64 { return system.DatabaseOIDFor(s.state(ctx).PostgreSQL) }
		if stored, err := s.gw.history.Open(ctx, s.gw.checker.Queries(s.env.State), s.reader(ctx), databaseOID, scan, systemscan.Schema(scan)); err != nil {
			return nil, err
		} else if stored != nil {
			return []exec.Operator{stored}, nil
		}
	}
	rows, err := s.scans.Open(ctx, scan)
	if err != nil {
		return nil, err
	}
	return []exec.Operator{rows}, nil
}

// stateFor returns what the rows of a system table are computed from.
func (s systemTables) stateFor(ctx context.Context, t *catalog.Table) (*system.State, error) {
	if system.ShowsPositions(t) || system.ShowsGateways(t) || system.ShowsExpiry(t, s.snap.Meta) {
		var err error
		s.snap, err = s.gw.cluster.Fresh(ctx)
		if err != nil {
			return nil, err
		}
	}
	if system.ShowsHealth(t) || system.ShowsLiveRows(t) {
		s.snap = s.gw.cluster.Monitor.Polled(ctx)
	}
	if system.ShowsReplicas(t) {
		s.snap = s.gw.cluster.Monitor.Opened(ctx, s.snap)
	}
	in, err := s.gw.sessions.CachedScope(ctx, s.env.Tx)
	if err != nil {
		return nil, err
	}
	if t.Schema == system.Schema && t.Name == "transactions" {
		s.gw.txns.RefreshWaits(ctx)
	}
	state := s.state(ctx)
	if !system.ShowsStatistics(t) {
		state.Stats = func(t *catalog.Table) planner.TableStats {
			size := s.snap.TableSize(t.ID)
			return planner.TableStats{Rows: size.Rows, Bytes: size.Bytes}
		}
	}
	if system.ShowsStatus(t) {
		state.Status, state.Vitals = s.snap.Status(), s.snap.Vitals()
	}
	if system.ShowsHealth(t) {
		state.Clocks = s.gw.cluster.Monitor.Clocks()
		queue := s.gw.ledger.Stats()
		state.Load = system.GatewayLoad{
			Waiting: queue.Waiting, Waited: queue.Waited, Limit: queue.Limit,
			Disconnected: s.gw.sessions.Disconnected(), Grace: s.gw.cfg.DisconnectGrace,
		}
		state.FailingViews = func() ([]system.FailingView, error) {
			ctx, cancel := context.WithTimeout(ctx, healthPatience)
			defer cancel()
			return s.gw.schedule.Failing(ctx, s.env, s.at, s.snap.Meta)
		}
	}
	if system.ShowsSessions(t) {
		s.addSessions(ctx, state)
	}
	if err := s.addOtherGateways(ctx, t, state); err != nil {
		return nil, err
	}
	// pg_stats reveals column values, so it must use the current privileges and not the transaction's snapshot.
	if state.PostgreSQL && t.Schema != system.Schema && t.Name != "pg_stats" && !system.ShowsPositions(t) {
		state.Meta = cmp.Or(s.fixedCatalog(ctx), state.Meta)
	}
	state.Role, state.Path, state.Reader = in.Role, in.UsablePath(state.Meta, true), &in.Session
	if owner, ok := bind.OwnerIn(ctx); ok {
		state.Role = owner
	}
	if tx, _ := s.gw.sessions.Transaction(ctx, s.env.Tx); tx != nil { // CachedScope has reported an ended session.
		state.Uncommitted, _ = tx.Preview()
		state.TransactionNumber = func() (uint64, error) { return tx.Number(ctx) }
	}
	if system.ShowsColumnTypes(t) {
		state.PresentViews = func(views []*catalog.Table) []*catalog.Table {
			return s.gw.compiler.WithLakeTypes(ctx, s.env.State, in, views)
		}
	}
	if system.ShowsRefreshes(t) {
		state.Refreshes = func(views []*catalog.Table) (map[catalog.TableID]system.ViewRefresh, error) {
			return s.gw.schedule.Refreshes(ctx, s.env, s.at, views)
		}
	}
	if system.ShowsFeeds(t) {
		s.addFeeds(ctx, t, state)
	}
	if system.ShowsMirrors(t) {
		state.Mirrors, err = s.mirrors(ctx, state.Role)
		if err != nil {
			return nil, err
		}
	}
	return state, nil
}

// healthPatience bounds the reads of skein.health, which must answer while tablets are unavailable.
const healthPatience = 2 * time.Second

func (s systemTables) addFeeds(ctx context.Context, t *catalog.Table, state *system.State) {
	state.Feeds = func(relations []*catalog.Table) ([]system.Feed, error) {
		return s.gw.views.Feeds(ctx, s.env.State, relations)
	}
	state.Awaited = func(rollups []*catalog.Table) (map[catalog.TableID]system.Feed, error) {
		if !system.ShowsHealth(t) {
			return s.gw.views.Awaited(ctx, s.env.State, rollups)
		}
		ctx, cancel := context.WithTimeout(ctx, healthPatience)
		defer cancel()
		return s.gw.views.Awaited(ctx, s.env.State, rollups)
	}
}

// mirrors reads the committed state of the mirrors. It starts again if a state table changes.
func (s systemTables) mirrors(ctx context.Context, role string) (list []system.MirrorTable, err error) {
	err = retry.Usual.Do(ctx, s.gw.cluster.Pause(s.env.State, s.env.Tx), func(retry.Attempt) (bool, error) {
		list, err = mirrorstate.Read(ctx, s.gw.checker.Queries(s.env.State), s.gw.cluster.Current().Meta, role)
		return retry.NeedsReplan(err) || sqlstate.CodeOf(err) == sqlstate.UndefinedTable, err
	})
	return list, err
}

// reader returns the identity that decides which statements and connections are visible: the caller, or in a REFRESH
// the view's owner.
func (s systemTables) reader(ctx context.Context) Identity {
	owner, ok := bind.OwnerIn(ctx)
	if !ok {
		return sessionctx.Acting(ctx, s.gw.cluster)
	}
	user, _ := s.snap.Meta.User(owner)
	return Identity{User: owner, UserID: user.ID, Superuser: user.Superuser}
}

// fixedCatalog returns the metadata of a read-only transaction under REPEATABLE READ, or nil. It takes the
// snapshot if there is none.
func (s systemTables) fixedCatalog(ctx context.Context) *metastore.MetaSnapshot {
	settings, err := s.gw.sessions.Settings(ctx, s.env.Tx)
	t, _ := s.gw.sessions.Transaction(ctx, s.env.Tx) // Any error has also been returned by Settings.
	if err != nil || !sessionctx.FixesCatalog(t, settings) {
		return nil
	}
	return t.Snapshot.Catalog()
}

func (s systemTables) state(ctx context.Context) *system.State {
	state := &system.State{Meta: s.gw.sessions.Catalog(ctx, s.env.Tx, s.snap.Meta), Indexes: &s.gw.compiler.Indexes, Stats: func(t *catalog.Table) planner.TableStats { return s.snap.Stats(t.ID) }}
	who := s.reader(ctx)
	state.Version, state.User = s.gw.cfg.Version, who.User
	state.Activity = func() []activity.Interval { return s.gw.activity.Intervals(time.Now()) }
	state.LatestNumber, state.Ended = s.gw.cluster.LatestNumber(), s.gw.ended.Totals()
	state.Resources = s.gw.cluster.Monitor.Resources
	state.Unconfirmed, state.Logins = s.gw.cluster.Lease.LacksQuorum(), s.gw.cfg.Authenticate
	state.Temporary = s.gw.sessions.TemporaryOwner(ctx)
	if settings, err := s.gw.sessions.Settings(ctx, s.env.Tx); err == nil { // If the session has ended, the call has already reported that.
		state.Isolation, state.PostgreSQL = settings.DefaultIsolation, settings.PostgreSQL
		state.Settings = func() []session.Description {
			in, _ := s.gw.sessions.Session(ctx)
			return settings.Describe(s.gw.sessions.Shown(ctx, in, s.gw.sessions.Defaults(ctx, in)))
		}
	}
	return state
}

// addSessions adds the gateway's statements and transactions, and what the session has prepared.
func (s systemTables) addSessions(ctx context.Context, state *system.State) {
	who := s.reader(ctx)
	asking, _ := s.gw.sessions.Session(ctx)
	for _, p := range asking.AllPrepared() {
		listed := system.PreparedStatement{Name: p.Name, Text: p.Text, At: p.At, ParamTypes: p.ParamTypes, ResultTypes: p.ResultTypes}
		listed.Parsed = p.Parsed != nil
		if listed.Parsed {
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
	state.Progress = func() (list []system.QueryProgress) {
		for _, q := range s.gw.queries.List() {
			if q.VisibleTo(who) {
				list = append(list, system.QueryProgress{ID: q.ID, Text: q.TextFor(who), Fraction: s.gw.coord.Progress(ctx, q.ID)})
			}
		}
		return list
	}
	state.Recent = func() (list []system.RecentQuery) {
		hidesSizes := !who.Superuser && system.HidesStatementSizes(s.snap.Meta, who.User)
		for _, q := range s.gw.queries.History.List(who) {
			list = append(list, system.RecentQuery{
				ID: q.ID, User: q.User, Kind: q.Kind, Text: q.Text, Started: q.Started, Took: q.Took, Rows: q.Rows, Code: q.Code, Error: q.Error,
				Used: q.Meter.Await(), HidesSizes: hidesSizes,
			})
		}
		return list
	}
	for _, t := range s.gw.txns.List() {
		state.Transactions = append(state.Transactions, system.Transaction(t))
	}
}

// addOtherGateways adds what a table shows of all gateways' sessions.
func (s systemTables) addOtherGateways(ctx context.Context, t *catalog.Table, state *system.State) (err error) {
	switch {
	case t.Name == system.LocksTable:
		state.Locks, err = s.gw.backends.Locks(ctx)
	case state.PostgreSQL && system.ShowsSessions(t) && strings.HasPrefix(t.Name, "pg_stat_"):
		var list []system.Connection
		list, err = s.gw.backends.Activity(ctx, s.reader(ctx))
		state.Connections = func() []system.Connection { return list }
	}
	return err
}
