package callheader

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"skein/gateway/internal/caller"
)

// Token implements caller.Client. A cookie takes precedence over the authorization header.
func (r *Reply) Token(ctx context.Context) (caller.Token, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.token == nil {
		token, ok := cookieToken(ctx)
		if !ok {
			token, _ = caller.ParseToken(r.received)
		}
		r.token = &token
	}
	return *r.token, r.token.ID != ""
}

// AssumeToken implements caller.Call.
func (r *Reply) AssumeToken(ctx context.Context, token caller.Token) {
	r.SetToken(ctx, token)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.token = &token
}

// Abandoned implements caller.Call.
func (r *Reply) Abandoned() bool { return r.ended() != nil }

// Observer implements caller.Call.
func (r *Reply) Observer(create func() caller.Observer) caller.Observer {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.observer == nil {
		r.observer = create()
	}
	return r.observer
}

// Delivery implements caller.Call. Arrow's Java client reads the headers of every call, and Skein's client says that it does.
func (r *Reply) Delivery(ctx context.Context) caller.Delivery {
	if !r.stream {
		return caller.Reliable
	}
	java := strings.Contains(strings.Join(metadata.ValueFromIncomingContext(ctx, "user-agent"), " "), "grpc-java")
	if java || len(metadata.ValueFromIncomingContext(ctx, "skein-reads-headers")) > 0 {
		return caller.Reliable
	}
	if method, _ := grpc.Method(ctx); strings.HasSuffix(method, "/DoPut") {
		return caller.Ignored
	}
	return caller.Unreliable
}

func cookieToken(ctx context.Context) (caller.Token, bool) {
	return caller.ParseCookies(metadata.ValueFromIncomingContext(ctx, "cookie"))
}

// SetToken implements caller.Client. A client that returns cookies needs only the cookie.
func (r *Reply) SetToken(ctx context.Context, token caller.Token) {
	r.SetCookie(token.SetCookie())
	if _, ok := cookieToken(ctx); !ok {
		r.SetSession(token.String())
	}
}

// DropToken implements caller.Client.
func (r *Reply) DropToken() {
	r.SetCookie(caller.DropCookie())
	r.SetSession("")
}

// LosesTokens implements caller.Client. ADBC is offered a token when it connects. If it has not returned that token, it
// would drop the next one too.
func (r *Reply) LosesTokens(ctx context.Context) bool { return IsADBC(ctx) }

// TokenHint implements caller.Client.
func (r *Reply) TokenHint() string {
	if _, usable := r.Session(); !usable {
		return "The client's authorization header is not Skein's, so turn cookies on (ADBC: adbc.flight.sql.rpc.with_cookie_middleware=true)."
	}
	return "Make the client return the cookie or the authorization header of a response. If it does and this was its first call, repeat the call."
}

// IsADBC reports whether the call comes from the ADBC driver.
func IsADBC(ctx context.Context) bool {
	agent := metadata.ValueFromIncomingContext(ctx, "user-agent")
	return len(agent) > 0 && strings.HasPrefix(agent[0], "ADBC Flight SQL Driver")
}
