// Package audit writes the records of the audit log. Operators search for their message and keys, so those must not
// change.
package audit

import (
	"context"
	"log/slog"
	"net"
	"strings"

	"google.golang.org/grpc/peer"

	"skein/sqlstate"
)

// Event is the kind of a record.
type Event string

// The events.
const (
	Login  Event = "login"
	DDL    Event = "ddl"
	Grant  Event = "grant" // also users, roles and owners
	Call   Event = "call"
	Denial Event = "denial"
	// Setting is a change of a session's role, or of whether it accepts row-level security.
	Setting Event = "setting"
	// Outcome records whether the transaction of an audited statement has committed.
	Outcome Event = "outcome"
	// Continued has the next part of a long statement.
	Continued Event = "continued"
)

// Record logs an event of the call that ctx belongs to. Err is its outcome.
func Record(ctx context.Context, log *slog.Logger, event Event, user string, err error, attrs ...slog.Attr) {
	code := "00000"
	if err != nil {
		code, attrs = string(sqlstate.CodeOf(err)), append(attrs, slog.String("err", err.Error()))
	}
	log.LogAttrs(ctx, slog.LevelInfo, "audit", append([]slog.Attr{
		slog.String("event", string(event)), slog.String("user", user), slog.String("host", Host(ctx)), slog.String("sqlstate", code),
	}, attrs...)...)
}

type hostKey struct{}

// WithHost returns the context for the calls of a client that does not come through gRPC.
func WithHost(ctx context.Context, host string) context.Context {
	return context.WithValue(ctx, hostKey{}, host)
}

// Host returns the address, without the port, that a call comes from.
func Host(ctx context.Context) string {
	if host, ok := ctx.Value(hostKey{}).(string); ok {
		return host
	}
	p, ok := peer.FromContext(ctx)
	if !ok || p.Addr == nil {
		return ""
	}
	host, _, err := net.SplitHostPort(p.Addr.String())
	if err != nil {
		return strings.Clone(p.Addr.String())
	}
	return host
}
