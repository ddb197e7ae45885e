package sessionctx

import (
	"context"

	"skein/gateway/internal/caller"
	"skein/gateway/internal/sessiontrack"
	"skein/gateway/session"
	"skein/sqlstate"
)

func incomingToken(ctx context.Context) (session.Token, bool) { return caller.Of(ctx).Token(ctx) }

// ClientID returns the id in the client's token, or "". A session of that client has the
// same id. It creates no session.
func (m *Manager) ClientID(ctx context.Context) string {
	if token, ok := incomingToken(ctx); ok {
		return sessiontrack.ClientID(token)
	}
	return ""
}

// OfferToken sends a new token to a client that has none. It creates no session.
func (m *Manager) OfferToken(ctx context.Context) {
	if _, ok := incomingToken(ctx); !ok {
		caller.Of(ctx).SetToken(ctx, m.tracker.Offer())
	}
}

// RefreshToken resends the token if the client's copy is out of date.
func (m *Manager) RefreshToken(ctx context.Context) {
	if call := m.tracked(ctx); call != nil {
		_ = call.ResendToken(ctx) // It fails only if the client has gone.
	}
}

// missingToken is the error for an operation that needs a session.
func missingToken(ctx context.Context, operation string) error {
	return sqlstate.New(sqlstate.ConnectionMissing, "%s needs a session, and the client sent no session token", operation).
		WithHint("%s", caller.Of(ctx).TokenHint())
}
