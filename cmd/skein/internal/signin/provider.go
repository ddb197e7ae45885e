package signin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"skein/internal/base/signon"
)

// Provider is the provider that a gateway names.
type Provider struct {
	info   signon.Info
	client *http.Client
}

// NewProvider does not contact the provider. caFile has the authorities to trust, or is "" for the system's.
func NewProvider(info signon.Info, caFile string) (*Provider, error) {
	if err := signon.CheckURL(info.Issuer); err != nil {
		return nil, fmt.Errorf("the gateway's oidc_issuer: %w", err)
	}
	client, err := signon.NewClient(caFile)
	if err != nil {
		return nil, err
	}
	client.CheckRedirect = func(_ *http.Request, via []*http.Request) error {
		if via[0].Method != http.MethodGet || len(via) > 5 { // A redirect would pass a token on.
			return http.ErrUseLastResponse
		}
		return nil
	}
	return &Provider{info, client}, nil
}

// Issuer is the provider's URL.
func (p *Provider) Issuer() string { return p.info.Issuer }

// endpoints is the provider's discovery document.
type endpoints struct {
	*oidc.Provider
	config     oauth2.Config
	revocation string       // "" for none
	client     *http.Client // sends the client's secret
}

// context makes the OAuth2 and OIDC packages use the provider's HTTP client.
func (p *Provider) context(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, p.client)
}

func (p *Provider) discover(ctx context.Context) (*endpoints, error) {
	found, err := oidc.NewProvider(p.context(ctx), p.info.Issuer)
	var more struct {
		Revocation  string   `json:"revocation_endpoint"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if err == nil {
		err = found.Claims(&more)
	}
	if err != nil {
		return nil, p.explain(ctx, err)
	}
	e := &endpoints{found, oauth2.Config{ClientID: p.info.ClientID, Endpoint: found.Endpoint(), Scopes: p.info.Scopes}, more.Revocation, p.authenticated(more.AuthMethods)}
	e.config.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	return e, nil
}

// sendsIDToken reports whether the gateway wants the ID token, and not the access token.
func (p *Provider) sendsIDToken() bool { return p.info.Audience == p.info.ClientID }

// audience returns the parameters that ask for an access token for the gateway. RFC 8707 defines resource,
// which must be a URI. Other providers read audience.
func (p *Provider) audience() url.Values {
	v := url.Values{}
	if !p.sendsIDToken() {
		v.Set("audience", p.info.Audience)
		if u, err := url.Parse(p.info.Audience); err == nil && u.IsAbs() {
			v.Set("resource", p.info.Audience)
		}
	}
	return v
}

// withAudience adds the parameters of audience to options.
func (p *Provider) withAudience(options ...oauth2.AuthCodeOption) []oauth2.AuthCodeOption {
	for name, values := range p.audience() {
		options = append(options, oauth2.SetAuthURLParam(name, values[0]))
	}
	return options
}

// bearer returns the token of a response that the gateway wants.
func (p *Provider) bearer(t *oauth2.Token) (string, error) {
	if !p.sendsIDToken() {
		if !isJWT(t.AccessToken) {
			return "", fmt.Errorf("the provider's access token is not a JWT; configure the provider to issue JWTs for the audience %q", p.info.Audience)
		}
		return t.AccessToken, nil
	}
	id, _ := t.Extra("id_token").(string)
	if !isJWT(id) {
		return "", errNoIDToken
	}
	return id, nil
}

var errNoIDToken = errors.New("the provider has sent no ID token; check that the gateway's oidc_scopes has openid")

// isJWT also ensures that a token is safe to print and to send in a header.
func isJWT(token string) bool {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."
	return strings.Count(token, ".") == 2 && strings.Trim(token, alphabet) == ""
}

// RefusalError is an error response of OAuth.
type RefusalError struct{ Code, Description string }

func (e *RefusalError) Error() string {
	if e.Description == "" {
		return fmt.Sprintf("the provider refuses with %.100q", e.Code)
	}
	return fmt.Sprintf("the provider refuses with %.100q: %.300q", e.Code, e.Description)
}

// refused reports whether an error is a refusal with a code.
func refused(err error, code string) bool {
	refusal, ok := errors.AsType[*RefusalError](err)
	return ok && refusal.Code == code
}

// explain turns the error of a request into one that is safe to show.
func (p *Provider) explain(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	text := err.Error()
	if answer, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if answer.ErrorCode != "" {
			return &RefusalError{p.redact(answer.ErrorCode), p.redact(answer.ErrorDescription)}
		}
		text = answer.Response.Status // The body may repeat the request.
	} else if failure, ok := errors.AsType[*url.Error](err); ok {
		text = failure.Err.Error()
	}
	return fmt.Errorf("the provider %.200q is not available: %.300q", p.info.Issuer, p.redact(text))
}
