package flightserver

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/ipcstream"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/statement"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/planner"
)

// results issues and serves the tickets of statements. It keeps the state that a ticket does not contain, and refuses a
// ticket that was already fetched or cancelled on this gateway.
type results struct {
	engine      *engine.Engine
	sessions    *sessionctx.Manager
	cluster     *cluster.Client
	coordinator *coordinator.Coordinator
	registry    *coordinator.Registry
	signer      *signer
	ttl         time.Duration // of a ticket

	// planned has the queries of tickets that are not self-contained. No other gateway can rebuild them.
	planned *handles[*statement.Query]
	// The state of self-contained tickets, by their ids.
	queries *cache[*statement.Query]
	tickets *cache[ticketState]
	// ranAhead has the results of engine.RunAhead, by the ids of their tickets. Without one, a fetch runs its query.
	ranAhead *cache[*statement.Query]
	// unfetched has the times until which Drain waits for tickets.
	unfetched *cache[time.Time]
}

// ranAheadTTL is how long a result waits in results.ranAhead. A client that fetches later must get the rows of that moment.
const ranAheadTTL = 2 * time.Second

func newResults(cfg *Config, signer *signer) *results {
	s := &results{
		engine: cfg.Engine, sessions: cfg.Sessions, cluster: cfg.Cluster, coordinator: cfg.Coordinator, registry: cfg.Registry,
		signer: signer, ttl: cfg.HandleTTL,
		planned:   newHandles[*statement.Query]("query", cfg.MaxHandles, cfg.HandleTTL),
		queries:   newCache[*statement.Query](cfg.MaxHandles, 0, cfg.HandleTTL),
		tickets:   newCache[ticketState](cfg.MaxHandles, 0, cfg.HandleTTL),
		ranAhead:  newCache[*statement.Query](cfg.MaxHandles, 0, ranAheadTTL),
		unfetched: newCache[time.Time](cfg.MaxHandles, 0, rowsTimeout),
	}
	s.planned.onDrop = func(q *statement.Query) { q.Close() }
	return s
}

// execute plans a query without side effects, or runs any other statement, and describes the result. It reserves a slot
// in planned before a statement runs, so that a full table cannot fail a statement that has already committed.
func (s *results) execute(ctx context.Context, tx *txn.Transaction, from source, args [][]*planner.Literal, d *flight.FlightDescriptor) (info *flight.FlightInfo, err error) {
	var place reservation
	defer func() {
		if place.held {
			s.planned.release(place.owner)
		}
	}()
	reserve := func(ctx context.Context) error {
		in, err := s.sessions.Session(ctx)
		if err == nil {
			err = s.planned.reserve(sessionID(in))
		}
		place = reservation{owner: sessionID(in), held: err == nil}
		return err
	}
	err = s.engine.ExecuteFor(s.engine.WithKeptNotices(ctx), driver{}, tx, from.stmt, args, reserve, func(ctx context.Context, r engine.Result) (err error) {
		switch {
		case !r.Statement.IsQuery:
			info, err = s.updateInfo(ctx, r, &place, d)
		case r.Query.HasEffect():
			if err := reserve(ctx); err != nil {
				return err
			}
			return s.engine.Complete(ctx, tx, r.Query, func(done *statement.Query) (err error) {
				// Most clients fetch the result of set_config at once or never.
				info, err = s.finishedInfo(ctx, done, ticketOnce, done.EndsScript(), &place, d)
				return err
			})
		case r.Query.EndsScript():
			info, err = s.info(ctx, r.Query, source{stmt: r.Statement}, d)
		default:
			info, err = s.info(ctx, r.Query, from, d)
		}
		return err
	})
	return info, err
}

// reservation is a reserved slot in results.planned.
type reservation struct {
	owner string
	held  bool
}

// updateInfo describes the result of a statement that has run. The record count is the number of changed rows. The
// stream has the rows of RETURNING, or is empty.
func (s *results) updateInfo(ctx context.Context, r engine.Result, place *reservation, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	q := r.Query
	rows, _ := q.InMemory()
	hasRows := len(rows) > 0
	if !hasRows && s.engine.Draining() {
		// The gateway might stop before a fetch, and the client would then assume that the statement has failed.
		defer q.Close()
		info := flightInfo(q, d)
		info.TotalRecords = r.Changed
		return info, nil
	}
	info, err := s.finishedInfo(ctx, q, ticketStored, hasRows, place, d)
	if err != nil {
		return nil, err
	}
	info.TotalRecords = r.Changed
	return info, nil
}

// finishedInfo describes the rows of a statement that has run. If they fit, the ticket contains them. Otherwise the
// gateway stores them, and the ticket has the kind given as large. awaited means that the client is sure to fetch them.
func (s *results) finishedInfo(ctx context.Context, q *statement.Query, large ticketKind, awaited bool, place *reservation, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	t := &ticket{kind: ticketRows}
	if rows, ok := s.recordResult(ctx, q); ok {
		t.id, t.stream = q.ID, rows
		q.Close()
	} else {
		q.Evict()
		t.kind, t.id, place.held = large, s.planned.fill(place.owner, q), false
	}
	s.expectFetch(t, awaited)
	return s.ticketInfo(ctx, q, t, d)
}

// recordResult encodes the result of a statement that has run, if it fits into a ticket.
func (s *results) recordResult(ctx context.Context, q *statement.Query) ([]byte, bool) {
	held, all := q.InMemory()
	var bytes int64
	for _, b := range held {
		bytes += batchutil.VectorBytes(b.Cols)
	}
	var result recording
	fits := all && bytes <= maxInline && s.engine.Fetch(ctx, q.ID, q, ipcstream.New(&result)) == nil
	return result.encoded, fits
}

// info registers a planned query and describes it. The one endpoint has no
// location: results come over the same connection, unless the session takes them
// from the workers.
func (s *results) info(ctx context.Context, q *statement.Query, from source, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	found, err := s.sessions.Session(ctx)
	if err != nil {
		return nil, err
	}
	ahead, err := s.runAhead(ctx, found, q)
	if err != nil {
		return nil, err
	}
	heldBytes, hasRun := ahead.HeldRows()
	if !hasRun {
		q = ahead
	}
	direct, err := s.engine.StartDirect(ctx, found, q)
	if err != nil {
		return nil, err
	}
	if direct != nil {
		return flightInfo(q, d, direct.Endpoints...), nil
	}
	t := ticketFor(ctx, q, from, found != nil)
	if t.selfContained() {
		s.queries.put(t.id, "", q, len(t.text)+len(t.stream))
	} else {
		t.id, err = s.planned.put(sessionID(found), q)
		if err != nil {
			return nil, err
		}
	}
	if hasRun {
		s.holdForFetch(t.id, ahead, heldBytes)
	}
	if q.EndsScript() {
		s.expectFetch(t, true)
	}
	return s.ticketInfo(ctx, q, t, d)
}

// runAhead calls engine.RunAhead for a client that sees only the notices of the FlightInfo. That is ADBC, which fetches at
// once anyway, or a session with direct endpoints. It returns q for other clients.
func (s *results) runAhead(ctx context.Context, in *session.Session, q *statement.Query) (*statement.Query, error) {
	if !q.DefersSurvey() {
		return q, nil
	}
	wantsDirect := in != nil && s.sessions.SettingsOf(ctx, q.Transaction(), in).Direct
	if !wantsDirect && !isADBC(ctx) {
		return q, nil
	}
	return s.engine.RunAhead(ctx, q)
}

// holdForFetch keeps a result of runAhead for ranAheadTTL. The cache alone would free it only at a later put.
func (s *results) holdForFetch(id string, ahead *statement.Query, bytes int) {
	s.ranAhead.put(id, "", ahead, bytes)
	time.AfterFunc(ranAheadTTL, func() { s.ranAhead.take(id) })
}

// resultOf returns the result that runAhead has left for the first fetch of a ticket, or else the ticket's query.
// After the query's transaction has ended or failed, it drops that result, so that the fetch reports the transaction's error.
func (s *results) resultOf(t *ticket, q *statement.Query) *statement.Query {
	ahead, ok := s.ranAhead.take(t.id)
	tx := q.Transaction()
	isOver := tx != nil && (tx.Ended() || tx.Aborted())
	if !ok || isOver {
		return q
	}
	return ahead
}

// sessionID is "" for no session.
func sessionID(in *session.Session) string {
	if in == nil {
		return ""
	}
	return in.ID
}

// ticketInfo describes a query whose rows a ticket stands for.
func (s *results) ticketInfo(ctx context.Context, q *statement.Query, t *ticket, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	issued, err := s.issue(ctx, t)
	if err != nil {
		return nil, err
	}
	return flightInfo(q, d, &flight.FlightEndpoint{Ticket: issued}), nil
}

// flightInfo describes a query with its endpoints.
func flightInfo(q *statement.Query, d *flight.FlightDescriptor, endpoints ...*flight.FlightEndpoint) *flight.FlightInfo {
	if len(d.GetCmd()) > 2*maxInline { // Clients limit the size of a response, so it does not repeat a long statement.
		d = &flight.FlightDescriptor{Type: d.Type}
	}
	return &flight.FlightInfo{
		Schema: q.Schema.Info, FlightDescriptor: d, Endpoint: endpoints,
		TotalRecords: -1, TotalBytes: -1, AppMetadata: []byte(q.ID),
	}
}
