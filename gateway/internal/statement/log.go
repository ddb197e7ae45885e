package statement

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skein/gateway/internal/activity"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/queryhistory"
	"skein/internal/base/walltime"
	"skein/sqlstate"
)

// Metrics are the collectors that an Executor updates.
type Metrics struct {
	Statements *prometheus.CounterVec   // finished statements, by kind and SQLSTATE
	Duration   *prometheus.HistogramVec // seconds per statement, by kind
	Slow       *prometheus.CounterVec   // slow statements, by kind
	RowsSent   prometheus.Counter       // rows streamed to clients
	Shared     prometheus.Counter       // queries whose result an identical one has computed
	Activity   *activity.Recorder       // finished statements over time, except monitoring
	Ended      *activity.Transactions   // commits and rollbacks
}

// The log and the history of statements show at most this many bytes of a text.
const (
	loggedText  = 2000
	historyText = 16 << 10
)

// reportedCode returns the SQLSTATE that a client gets for an error. The error of an ended context has none of its own, and
// is not an internal error.
func reportedCode(err error) sqlstate.Code {
	code := sqlstate.CodeOf(err)
	contextEnded := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	if code == sqlstate.InternalError && contextEnded {
		return sqlstate.QueryCanceled
	}
	return code
}

// ended updates the metrics for a finished statement and logs it: as a warning if it was slow, and else at level debug.
// Operators search for the log keys, so they must not change.
func (e *Executor) ended(ctx context.Context, monitoring bool, s coordinator.EndedStatement, err error) {
	s.Code = "00000"
	if err != nil {
		s.Code, s.Error = reportedCode(err), clipped(err.Error(), loggedText)
	}
	if err != nil || !monitoring {
		stored := s
		stored.Started = walltime.Of(s.Started)
		e.addToHistory(ctx, stored)
	}
	kind, took, code := s.Kind, s.Took, s.Code
	if !monitoring {
		e.metrics.Activity.Add(s.Started.Add(took), took, err != nil)
	}
	e.metrics.Statements.WithLabelValues(kind, string(code)).Inc()
	e.metrics.Duration.WithLabelValues(kind).Observe(took.Seconds())
	level, message := slog.LevelDebug, "statement ended"
	if limit := e.slowAfter; limit > 0 && took >= limit {
		e.metrics.Slow.WithLabelValues(kind).Inc()
		level, message = slog.LevelWarn, "slow statement"
	}
	if !e.log.Enabled(ctx, level) {
		return
	}
	logged := s // Only a statement that is logged moves to the heap.
	s.Meter.WhenComplete(func() { e.logEnded(ctx, level, message, logged, err) })
}

func (e *Executor) logEnded(ctx context.Context, level slog.Level, message string, s coordinator.EndedStatement, err error) {
	used := s.Meter.Totals()
	attrs := []slog.Attr{
		slog.String("query_id", s.ID), slog.String("kind", s.Kind), slog.Float64("duration_seconds", s.Took.Seconds()),
		slog.Int64("rows", s.Rows), slog.String("sqlstate", string(s.Code)), slog.String("statement", clipped(s.Text, loggedText)),
		slog.Float64("cpu_seconds", used.CPU.Seconds()), slog.Int64("peak_memory_bytes", used.Memory),
		slog.Int64("scanned_bytes", used.Scanned), slog.Int64("fetched_bytes", used.Fetched),
	}
	if err != nil {
		attrs = append(attrs, slog.Any("err", err))
	}
	e.log.LogAttrs(ctx, level, message, attrs...)
}

// addToHistory adds a statement of the caller to the stored history and to this gateway's recent statements.
func (e *Executor) addToHistory(ctx context.Context, s coordinator.EndedStatement) {
	who := e.cluster.Signer.Caller(ctx)
	s.User, s.UserID = who.User, who.UserID
	e.history.Record(s)
	s.Text, s.Prepared = clipped(s.Text, historyText), ""
	e.queries.History.Add(s)
}

var clipped = queryhistory.Clip

// serverFault reports whether the server, and not the client, has caused an error.
func serverFault(err error) bool {
	switch sqlstate.CodeOf(err) {
	case sqlstate.InternalError, sqlstate.DataCorrupted, sqlstate.IOError, sqlstate.DiskFull:
		return err != nil
	}
	return false
}

// LogFault takes the error that ends a call. It adds a statement that was refused before it ran
// to the history, a denial to the audit log, and a fault of the server to the log.
func (e *Executor) LogFault(ctx context.Context, err error) {
	var attrs []slog.Attr
	user, code := e.cluster.Signer.Caller(ctx).User, sqlstate.CodeOf(err)
	f, known := errors.AsType[*compiler.Failure](err)
	var id string
	if known {
		if id = f.ID; id == "" {
			id = cluster.NewID()
			e.metrics.Activity.Add(time.Now(), time.Since(f.Began), true)
			e.addToHistory(ctx, coordinator.EndedStatement{
				ID: id, Kind: "refused", Text: f.Text,
				Started: walltime.Of(f.Began), Took: time.Since(f.Began), Code: code, Error: clipped(f.Recorded(), loggedText),
			})
		}
		attrs = append(attrs, slog.String("query_id", id))
	}
	if code == sqlstate.InsufficientPrivilege {
		if known {
			audit.RecordStatement(ctx, e.audit, audit.Denial, user, err, id, clipped(f.Text, historyText), sessionAttrs(ctx, nil, e)...)
		} else {
			audit.Record(ctx, e.audit, audit.Denial, user, err)
		}
	}
	if serverFault(err) {
		e.log.LogAttrs(ctx, slog.LevelError, "statement failed", append(attrs, slog.Any("err", err))...)
	}
}
