package signin

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
)

// authenticated returns the HTTP client for the provider's endpoints. methods are the ways of sending a client
// secret that the provider supports. A provider that lists none supports HTTP's Basic scheme.
func (p *Provider) authenticated(methods []string) *http.Client {
	if p.info.ClientSecret == "" {
		return p.client
	}
	client := *p.client
	client.Transport = withSecret{p.client.Transport, p.info.ClientID, p.info.ClientSecret, slices.Contains(methods, "client_secret_post")}
	return &client
}

// withSecret adds the client's secret to each posted form. Package oauth2 would omit it from the first request of the
// device flow.
type withSecret struct {
	next       http.RoundTripper
	id, secret string
	inForm     bool
}

func (t withSecret) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPost {
		return t.next.RoundTrip(r)
	}
	r = r.Clone(r.Context())
	if !t.inForm {
		r.SetBasicAuth(url.QueryEscape(t.id), url.QueryEscape(t.secret)) // RFC 6749, section 2.3.1
		return t.next.RoundTrip(r)
	}
	field := "&client_secret=" + url.QueryEscape(t.secret)
	r.Body, r.GetBody = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(r.Body, strings.NewReader(field)), r.Body}, nil
	r.ContentLength += int64(len(field))
	return t.next.RoundTrip(r)
}

// context makes the OAuth2 and OIDC packages use the client that sends the secret.
func (e *endpoints) context(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, e.client)
}

// redact takes the client's secret out of a provider's text, which may repeat the request.
func (p *Provider) redact(text string) string {
	secret := p.info.ClientSecret
	if secret == "" {
		return text
	}
	return strings.NewReplacer(secret, "***", url.QueryEscape(secret), "***").Replace(text)
}
