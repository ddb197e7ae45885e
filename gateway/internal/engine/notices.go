package engine

import (
	"context"
	"slices"

	"skein/internal/base/notice"
	"skein/internal/semantics"
)

// Flight carries notices in the schema of a result, and the reply to an ingest or an update has none. In DuckDB's dialect
// such a statement may guess the order of day and month. So the session keeps its notices for the next result.

// KeepingNotices calls write, and keeps its notices in the caller's session if it succeeds. It leaves out those that the
// client has been told.
func (e *Engine) KeepingNotices(ctx context.Context, told []string, write func(context.Context) (int64, error)) (int64, error) {
	in, _ := e.sessions.Session(ctx) // The write reports an ended session.
	if in == nil {
		return write(ctx)
	}
	scope, err := e.sessions.CachedScope(ctx, nil)
	if err != nil || !scope.Has(semantics.DuckDBExpressions) {
		return write(ctx)
	}
	var raised notice.List
	rows, err := write(notice.With(ctx, &raised))
	if err == nil {
		in.KeepNotices(slices.DeleteFunc(raised.All(), func(text string) bool { return slices.Contains(told, text) }))
	}
	return rows, err
}

// WithKeptNotices returns a context in which a result has the notices that KeepingNotices has kept.
func (e *Engine) WithKeptNotices(ctx context.Context) context.Context {
	in, _ := e.sessions.Session(ctx) // The statement reports an ended session.
	kept := in.TakeNotices()
	if len(kept) == 0 {
		return ctx
	}
	var notices notice.List
	notices.Add(kept...)
	return notice.With(ctx, &notices)
}
