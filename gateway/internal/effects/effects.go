// Package effects records whether a client's request may have changed anything that lasts.
//
// A request can fail after it has committed something: a later statement fails, the reply to a command is lost, or the
// gateway stops before the result is sent. The error then says nothing about the commit, and a client that repeats the
// request would apply it twice. So the code that commits notes that in the request's Record, and the protocol reads the
// Record when it chooses the SQLSTATE.
package effects

import (
	"context"
	"sync/atomic"
)

// Extent says which part of a request may have committed.
type Extent int

// The extents.
const (
	None             Extent = iota // The request may be repeated.
	EarlierStatement               // A statement that has succeeded has committed, but the current one has not.
	CurrentStatement               // The current statement may have committed, in whole or in part.
)

// Record belongs to a connection, and describes its current request. The zero value has no effects. A Record is safe for
// concurrent use.
type Record struct{ earlier, current atomic.Bool }

// Extent returns which part of the request may have committed.
func (r *Record) Extent() Extent {
	switch {
	case r.current.Load():
		return CurrentStatement
	case r.earlier.Load():
		return EarlierStatement
	}
	return None
}

// EndStatement notes that the current statement has succeeded.
func (r *Record) EndStatement() {
	if r.current.Swap(false) {
		r.earlier.Store(true)
	}
}

// EndRequest clears the Record for the next request.
func (r *Record) EndRequest() {
	r.current.Store(false)
	r.earlier.Store(false)
}

type recordKey struct{}

// With returns a context whose work notes its effects in r.
func With(ctx context.Context, r *Record) context.Context {
	return context.WithValue(ctx, recordKey{}, r)
}

// Note records that the current statement has committed a change, or may have. Without a Record it does nothing.
func Note(ctx context.Context) { set(ctx, true) }

// NoteCommit records that a routine has committed its work so far. That counts like an earlier statement of the request.
func NoteCommit(ctx context.Context) {
	if r, ok := ctx.Value(recordKey{}).(*Record); ok {
		r.EndStatement()
	}
}

// NoteUndone records that the current statement has taken back all its changes.
func NoteUndone(ctx context.Context) { set(ctx, false) }

func set(ctx context.Context, changed bool) {
	if r, ok := ctx.Value(recordKey{}).(*Record); ok {
		r.current.Store(changed)
	}
}
