package cluster

import (
	"context"
	"reflect"

	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
)

// Fence keeps a session that has lost its advisory locks from committing.
//
// Invariant: a commit of a lock's holder precedes the statements of the next holder, however long the gateway pauses.
// The meta group checks the locks in the log entry of a command. A write of rows is prepared and gets its timestamp
// before Confirm, so the next holder's reads wait for its outcome.
type Fence interface {
	// Active reports whether the session holds locks that it could lose, or has lost them.
	Active() bool
	// Token returns the advisory.Token of those locks.
	Token() string
	// Confirm succeeds if their lease has existed at some time during the call.
	Confirm(ctx context.Context) error
}

type fenceKey struct{}

// WithFence returns a context whose commits are subject to f.
func WithFence(ctx context.Context, f Fence) context.Context {
	return context.WithValue(ctx, fenceKey{}, f)
}

// FenceOf returns the Fence of a context if that is active, and otherwise nil.
func FenceOf(ctx context.Context) Fence {
	if f, ok := ctx.Value(fenceKey{}).(Fence); ok && f.Active() {
		return f
	}
	return nil
}

// fenced returns a request that the meta group refuses once a lock of the context's Fence has ended.
func fenced(ctx context.Context, request metastore.Request) metastore.Request {
	f := FenceOf(ctx)
	if f == nil || request.Command() == (metastore.UnlockTable{}).Command() { // A failed statement must be able to clean up.
		return request
	}
	value := reflect.Indirect(reflect.ValueOf(request))
	own := reflect.New(value.Type()).Elem()
	own.Set(value)
	if id := own.FieldByName("RequestID"); id.Kind() == reflect.String {
		id.SetString(advisory.Fenced(id.String(), f.Token()))
	}
	return own.Interface().(metastore.Request)
}
