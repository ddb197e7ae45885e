package signin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// refreshMargin is how long before its expiry a token is refreshed, unless its lifetime is less than twice the margin.
const refreshMargin = 2 * time.Minute

// Tokens are what a provider has issued for a user.
type Tokens struct {
	Bearer  string `json:"token"`         // what the gateway gets
	Refresh string `json:"refresh_token"` // "" for none
	Subject string `json:"subject"`
	// Stale and Expires are on this machine's clock.
	Stale   time.Time `json:"stale"`
	Expires time.Time `json:"expires"`
}

func (p *Provider) tokens(answer *oauth2.Token) (Tokens, error) {
	bearer, err := p.bearer(answer)
	if err != nil {
		return Tokens{}, err
	}
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(bearer, &claims); err != nil || claims.ExpiresAt == nil {
		return Tokens{}, fmt.Errorf("the token of the provider %.200q is malformed or has no expiry", p.info.Issuer)
	}
	now := time.Now().Round(0)
	life := claims.ExpiresAt.Sub(now)
	if claims.IssuedAt != nil { // This machine's clock may be behind.
		life = min(life, claims.ExpiresAt.Sub(claims.IssuedAt.Time))
	}
	expires := now.Add(life)
	return Tokens{bearer, answer.RefreshToken, claims.Subject, expires.Add(-min(refreshMargin, max(life, 0)/2)), expires}, nil
}

// refresh returns new tokens. Store the result even after an error, because the provider may have rotated the refresh
// token.
func (p *Provider) refresh(ctx context.Context, old Tokens) (Tokens, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return old, err
	}
	// Unlike oauth2.Config, this type can send the audience with a refresh token.
	request := clientcredentials.Config{
		ClientID: p.info.ClientID, TokenURL: e.config.Endpoint.TokenURL, AuthStyle: oauth2.AuthStyleInParams, EndpointParams: p.audience(),
	}
	request.EndpointParams.Set("grant_type", "refresh_token")
	request.EndpointParams.Set("refresh_token", old.Refresh)
	// An abandoned request would lose the next refresh token.
	answer, err := request.Token(e.context(context.WithoutCancel(ctx)))
	if err != nil {
		return old, p.explain(ctx, err)
	}
	renewed, err := p.tokens(answer)
	if err != nil {
		old.Refresh = answer.RefreshToken
		return old, err
	}
	return renewed, nil
}

// Revoke asks the provider to end a refresh token (RFC 7009).
func (p *Provider) Revoke(ctx context.Context, t Tokens) error {
	if t.Refresh == "" {
		return nil
	}
	e, err := p.discover(ctx)
	if err != nil {
		return err
	}
	if e.revocation == "" {
		return fmt.Errorf("the provider %.200q has no revocation endpoint", p.info.Issuer)
	}
	form := url.Values{"token": {t.Refresh}, "token_type_hint": {"refresh_token"}, "client_id": {p.info.ClientID}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.revocation, strings.NewReader(form.Encode()))
	if err != nil {
		return p.explain(ctx, err)
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := e.client.Do(request)
	if err != nil {
		return p.explain(ctx, err)
	}
	_ = response.Body.Close() // The status is the whole answer.
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the provider answers with status %d", response.StatusCode)
	}
	return nil
}
