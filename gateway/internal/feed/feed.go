package feed

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/statement"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// Request says what to follow.
type Request struct {
	// Table is a name as SQL writes it.
	Table string `json:"table"`
	// After is the time at which the stream starts, as AS OF SYSTEM TIME takes it. Empty is now.
	After string `json:"after"`
	// Copy starts the stream with the rows of that time, as inserts.
	Copy bool `json:"copy"`
	// IntervalMS is the pause between two polls of the table. Zero is the default.
	IntervalMS int `json:"interval_ms"`
}

const (
	defaultIntervalMS, minIntervalMS, maxIntervalMS = 250, 10, 60_000
	// endTimeout is how long a cancelled stream may take to finish its message.
	endTimeout = 100 * time.Millisecond
)

func (r Request) check() error {
	if n := len(sqllex.SplitName(r.Table)); n != 1 && n != 2 || strings.Contains(r.Table+r.After, "\x00") {
		return sqlstate.New(sqlstate.InvalidParameter, "cannot follow %.100q after %.100q: that is no table's name, or no time", r.Table, r.After).
			WithHint(`Write {"follow": {"table": "sales.orders", "after": "2026-01-01 10:00:00+00"}}.`)
	}
	if ms := cmp.Or(r.IntervalMS, defaultIntervalMS); ms < minIntervalMS || ms > maxIntervalMS {
		return sqlstate.New(sqlstate.InvalidParameter, "interval_ms is %d, but must be from %d to %d", ms, minIntervalMS, maxIntervalMS)
	}
	return nil
}

// Config configures a Service.
type Config struct {
	Cluster    *cluster.Client
	Compiler   *compiler.Compiler
	Executor   *statement.Executor
	Background *sync.WaitGroup // tracks the streams
	MaxStreams int
	// StallLimit is how long a client may leave a message unread. Its query holds a snapshot meanwhile.
	StallLimit time.Duration
}

// Service runs the streams of a gateway.
type Service struct {
	cfg      Config
	streams  chan struct{} // one token per stream
	stopping context.Context
	stop     context.CancelFunc
}

// New returns a Service.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, streams: make(chan struct{}, cfg.MaxStreams)}
	s.stopping, s.stop = context.WithCancel(context.Background())
	return s
}

// Stop ends all streams, and later ones at once. It does not wait.
func (s *Service) Stop() { s.stop() }

const resume = "Follow the table again after the last resolved time."

// Follow streams the changes of a table. It returns only with an error. The caller must then end the RPC, which
// unblocks a send that the client is not reading.
func (s *Service) Follow(ctx context.Context, r Request, to flight.DataStreamWriter) error {
	if err := r.check(); err != nil {
		return err
	}
	select {
	case s.streams <- struct{}{}:
	default:
		return sqlstate.New(sqlstate.TooManyRequests, "%d clients already follow tables through this gateway", cap(s.streams)).WithHint("Use another gateway.")
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.stopping, func() {
		cancel(sqlstate.New(sqlstate.CannotConnectNow, "the gateway is stopping").WithHint("Connect to another gateway. " + resume))
	})()
	f := &follower{cfg: &s.cfg, request: r, to: watched{to, s.cfg.StallLimit, cancel}}
	ended := make(chan error, 1)
	s.cfg.Background.Go(func() {
		defer func() {
			if p := recover(); p != nil { // The server's own recovery covers only the goroutine of the call.
				ended <- sqlstate.New(sqlstate.InternalError, "following %s panicked: %v", r.Table, p)
			}
			<-s.streams
		}()
		ended <- f.run(ctx)
	})
	select {
	case err := <-ended:
		if ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
		select {
		case <-ended:
		case <-time.After(endTimeout):
		}
	}
	return context.Cause(ctx)
}

// watched cancels a stream whose client has stopped reading.
type watched struct {
	to     flight.DataStreamWriter
	limit  time.Duration
	cancel context.CancelCauseFunc
}

func (w watched) Send(m *flight.FlightData) error {
	defer time.AfterFunc(w.limit, func() {
		w.cancel(sqlstate.New(sqlstate.ConnectionFailure, "the client has read no changes for %s", w.limit).WithHint(resume))
	}).Stop()
	if err := w.to.Send(m); err != nil {
		return sqlstate.New(sqlstate.QueryCanceled, "the client went away: %w", err)
	}
	return nil
}
