package signin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"golang.org/x/oauth2"

	"skein/internal/base/signon"
)

// deviceTimeout bounds the wait if the provider gives no expiry.
const deviceTimeout = 15 * time.Minute

// Device runs the device flow (RFC 8628). It passes show the page to open and the code to enter there.
// Both are safe to print.
func (p *Provider) Device(ctx context.Context, show func(page, code string)) (Tokens, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return Tokens{}, err
	}
	if e.config.Endpoint.DeviceAuthURL == "" {
		return Tokens{}, fmt.Errorf("the provider %.200q does not offer the device flow; turn it on there, or give a token with --token-file", p.info.Issuer)
	}
	verifier := oauth2.GenerateVerifier() // Some providers demand PKCE of a public client in every flow.
	grant, err := p.begin(ctx, e, verifier)
	if err != nil {
		if err = p.explain(ctx, err); refused(err, "invalid_client") || refused(err, "unauthorized_client") {
			err = fmt.Errorf("%w; the client %.200q must allow the device flow, and be a public client unless you give its secret with --client-secret-file", err, p.info.ClientID)
		}
		return Tokens{}, err
	}
	page := cmp.Or(grant.VerificationURIComplete, grant.VerificationURI)
	if signon.CheckURL(page) != nil || !isPlain(page, 2048) || !isPlain(grant.UserCode, 64) {
		return Tokens{}, fmt.Errorf("the provider's page %.200q or its code %.64q is not valid", page, grant.UserCode)
	}
	if grant.Expiry.IsZero() {
		grant.Expiry = time.Now().Add(deviceTimeout)
	}
	show(page, grant.UserCode)
	answer, err := e.config.DeviceAccessToken(e.context(ctx), grant, p.withAudience(oauth2.VerifierOption(verifier))...)
	if err == nil {
		return p.tokens(answer)
	}
	switch err = p.explain(ctx, err); {
	case refused(err, "access_denied"):
		return Tokens{}, fmt.Errorf("the login was denied: %w", err)
	case refused(err, "invalid_client"):
		return Tokens{}, fmt.Errorf("%w; if the client %.200q has a secret, give it with --client-secret-file", err, p.info.ClientID)
	case refused(err, "expired_token"), ctx.Err() == nil && !time.Now().Before(grant.Expiry):
		return Tokens{}, errors.New("the code has expired before it was confirmed; run skein login again")
	}
	return Tokens{}, err
}

// begin requests the device and user codes. Package oauth2 ignores the context here, so only the HTTP client's timeout
// ends the request.
func (p *Provider) begin(ctx context.Context, e *endpoints, verifier string) (*oauth2.DeviceAuthResponse, error) {
	var grant *oauth2.DeviceAuthResponse
	done := make(chan error, 1)
	go func() {
		var err error
		grant, err = e.config.DeviceAuth(e.context(ctx), p.withAudience(oauth2.S256ChallengeOption(verifier))...)
		done <- err
	}()
	select {
	case err := <-done:
		return grant, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// isPlain reports whether a text is a line of printable characters.
func isPlain(text string, maxBytes int) bool {
	return text != "" && len(text) <= maxBytes && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}
