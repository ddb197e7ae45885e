package caller

import "context"

// Client holds a session token between requests. Its methods get the context of the request, and are
// safe for concurrent use.
type Client interface {
	// Token returns the token that came with the request.
	Token(ctx context.Context) (Token, bool)
	// SetToken gives the client a token for its next requests.
	SetToken(ctx context.Context, token Token)
	// DropToken tells the client to discard its token.
	DropToken()
	// LosesTokens reports whether a client that sent no token would not return a new one either.
	LosesTokens(ctx context.Context) bool
	// TokenHint tells the user of a client without a token how to get one.
	TokenHint() string
}

type clientKey struct{}

// With returns the context for a request of a client.
func With(ctx context.Context, c Client) context.Context {
	return context.WithValue(ctx, clientKey{}, c)
}

// Of returns the client of a request. For the gateway's background work, it returns a Client without a token.
func Of(ctx context.Context) Client {
	if c, ok := ctx.Value(clientKey{}).(Client); ok {
		return c
	}
	return nobody{}
}

type nobody struct{}

func (nobody) Token(context.Context) (Token, bool) { return Token{}, false }
func (nobody) SetToken(context.Context, Token)     {}
func (nobody) DropToken()                          {}
func (nobody) LosesTokens(context.Context) bool    { return true }
func (nobody) TokenHint() string                   { return "Run the statement from a client." }
