package sessionctx

import (
	"context"
	"strings"

	"google.golang.org/grpc/metadata"

	"skein/gateway/internal/callheader"
	"skein/gateway/session"
	"skein/sqlstate"
)

// incomingToken returns the client's token. A cookie takes precedence over the
// authorization header.
func incomingToken(ctx context.Context) (session.Token, bool) {
	if token, ok := cookieToken(ctx); ok {
		return token, true
	}
	text, _ := callheader.Of(ctx).Session()
	return session.ParseToken(text)
}

func cookieToken(ctx context.Context) (session.Token, bool) {
	return session.ParseCookies(metadata.ValueFromIncomingContext(ctx, "cookie"))
}

// ClientID returns the id in the client's token, or "". A session of that client has the
// same id. It creates no session.
func (m *Manager) ClientID(ctx context.Context) string {
	token, _ := incomingToken(ctx)
	return token.ID
}

// sendToken gives the client a token. A client that returns cookies needs only the cookie.
func sendToken(ctx context.Context, token session.Token) {
	reply := callheader.Of(ctx)
	reply.SetCookie(token.SetCookie())
	if _, ok := cookieToken(ctx); !ok {
		reply.SetSession(token.String())
	}
}

// dropToken makes the client forget its token.
func dropToken(ctx context.Context) {
	reply := callheader.Of(ctx)
	reply.SetCookie(session.DropCookie())
	reply.SetSession("")
}

// OfferToken sends a new token to a client that has none. It creates no session.
func (m *Manager) OfferToken(ctx context.Context) {
	if _, ok := incomingToken(ctx); !ok {
		sendToken(ctx, session.NewToken())
	}
}

// RefreshToken resends the token if the client's copy is out of date.
func (m *Manager) RefreshToken(ctx context.Context) {
	if token, ok := incomingToken(ctx); ok {
		m.remindKept(ctx, token)
	}
}

// IsADBC reports whether the call comes from the ADBC driver.
func IsADBC(ctx context.Context) bool {
	agent := metadata.ValueFromIncomingContext(ctx, "user-agent")
	return len(agent) > 0 && strings.HasPrefix(agent[0], "ADBC Flight SQL Driver")
}

// missingToken is the error for an operation that needs a session.
func missingToken(ctx context.Context, operation string) error {
	err := sqlstate.New(sqlstate.ConnectionMissing, "%s needs a session, and the client sent no session token", operation)
	if _, usable := callheader.Of(ctx).Session(); !usable {
		return err.WithHint("the client's authorization header is not Skein's, so turn cookies on (ADBC: adbc.flight.sql.rpc.with_cookie_middleware=true)")
	}
	return err.WithHint("make the client return the cookie or the authorization header of a response; if it does and this was its first call, repeat the call")
}
