package engine

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/statement"
	"skein/gateway/session"
)

// Stream is Fetch for a client that may stall, and closes the query. See statement.Executor.Stream.
func (e *Engine) Stream(ctx context.Context, q *statement.Query, limit int64, emit coordinator.BatchFunc) (rows int64, err error) {
	return e.executor.Stream(ctx, q, limit, emit)
}

// NewPortal creates a cursor for a protocol's portal in the caller's session. An unnamed portal is not listed.
func (e *Engine) NewPortal(ctx context.Context, name string, st *compiler.Statement, portal any) (*statement.Cursor, error) {
	return e.executor.NewCursor(ctx, nil, session.CursorInfo{Name: name, Text: st.Text}, st, portal)
}

// StartPortal gives a portal the rows of a result, which Resume then fetches. It takes ownership of r.Query.
func (e *Engine) StartPortal(ctx context.Context, c *statement.Cursor, r Result) error {
	return e.executor.StartCursor(ctx, nil, c, r.Statement, r.Query)
}

// Cursor finds a cursor or a named portal of the caller's session.
func (e *Engine) Cursor(ctx context.Context, name string) (*statement.Cursor, error) {
	return e.executor.Cursor(ctx, name)
}

// Resume returns the query that fetches count rows from a started cursor.
func (e *Engine) Resume(ctx context.Context, c *statement.Cursor, count int64) (*statement.Query, error) {
	return e.executor.Resume(ctx, c, count)
}
