package console

import (
	"context"
	"errors"
	"io"
	"net/url"
	"strings"

	"skein/cmd/skein/internal/signin"
	"skein/sqlstate"
)

// maxSignOns bounds the requests that wait for the provider. The rest of maxCalls stays free for other users.
const maxSignOns = 16

// describeSignOn tells the page whether to offer single sign-on. It does not contact the provider.
func (c *Console) describeSignOn(context.Context, *request) (any, error) {
	if c.provider == nil {
		return nil, nil
	}
	return map[string]string{"issuer": c.provider.Issuer()}, nil
}

// withProvider guards an operation that contacts the provider.
func (c *Console) withProvider(op operation) operation {
	return func(ctx context.Context, req *request) (any, error) {
		if c.provider == nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "this gateway has no single sign-on").WithHint("Reload the page.")
		}
		// The page names its own address, which a proxy may have given another scheme or a longer path.
		u, err := url.Parse(req.Attempt.Redirect)
		if err != nil || !strings.EqualFold(u.Scheme+"://"+u.Host, req.origin) || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
			return nil, sqlstate.New(sqlstate.InvalidParameter, "the redirect address is not a page of %s", req.origin)
		}
		select {
		case c.signOns <- struct{}{}:
			defer func() { <-c.signOns }()
		default:
			return nil, sqlstate.New(sqlstate.TooManyRequests, "too many sign-ins are waiting for the provider").WithHint("Retry a little later.")
		}
		return op(ctx, req)
	}
}

// authorize returns the provider's page, and the attempt that the tab keeps until it comes back.
func (c *Console) authorize(ctx context.Context, req *request) (any, error) {
	page, attempt, err := c.provider.Authorize(ctx, req.Attempt.Redirect, req.Again)
	if err != nil {
		return nil, signOnError(err)
	}
	return map[string]any{"page": page, "attempt": attempt}, nil
}

// redeem exchanges the provider's code for the gateway's token. The provider's tokens never reach the browser.
func (c *Console) redeem(ctx context.Context, req *request) (any, error) {
	who := callerOf(ctx)
	who.token = ""
	token, err := c.provider.Redeem(ctx, req.Attempt, req.Code)
	if err != nil {
		return nil, signOnError(err)
	}
	exchange := &caller{address: who.address, token: token}
	stream, err := c.client.Client.Handshake(withCaller(ctx, exchange))
	if err != nil {
		return nil, err
	}
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) && err != nil {
		return nil, err
	}
	if exchange.token == token {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the gateway has issued no token")
	}
	who.token = exchange.token
	return nil, nil
}

func signOnError(err error) error {
	if _, refused := errors.AsType[*signin.RefusalError](err); refused || errors.Is(err, signin.ErrOtherAttempt) {
		return sqlstate.New(sqlstate.InvalidAuthorization, "%w", err).WithHint("Sign in again.")
	}
	return sqlstate.New(sqlstate.ConnectionFailure, "%w", err).WithHint("Retry later, or log in with a password.")
}
