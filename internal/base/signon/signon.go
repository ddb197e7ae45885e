// Package signon holds what gateways and their clients share about single sign-on: how a client learns of
// the OpenID Connect provider, and how both reach it.
package signon

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"time"
)

// Action is the Flight action whose result is Info as JSON. It needs no login.
const Action = "skein.sign_on"

// Info tells a client where to get a token. It is zero for a gateway without single sign-on.
type Info struct {
	Issuer   string `json:"issuer,omitempty"`
	ClientID string `json:"client_id,omitempty"`
	// ClientSecret is "" for a public client. A gateway publishes only the secret of its device-flow client.
	ClientSecret string `json:"client_secret,omitempty"`
	// Audience is what a token's claim aud must hold. If it is ClientID, clients send the ID token.
	// Otherwise they send the access token.
	Audience string   `json:"audience,omitempty"`
	Scopes   []string `json:"scopes,omitempty"`
}

// The bounds of one request to a provider.
const (
	requestTimeout = 10 * time.Second
	maxResponse    = 1 << 20
)

// CheckURL accepts an https URL, and an http URL of the loopback interface.
func CheckURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return errors.New("a provider's URL must have the form https://HOST/PATH")
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	if u.Scheme == "https" || u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost") {
		return nil
	}
	return fmt.Errorf("%s://%s is neither https nor on this machine", u.Scheme, u.Host)
}

// NewClient returns an HTTP client for a provider. Each request and each redirect must pass CheckURL, and is
// bounded in time and size. caFile is a PEM file with the authorities to trust, or "" for the system's.
func NewClient(caFile string) (*http.Client, error) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: maxResponse}
	if caFile != "" {
		text, err := os.ReadFile(caFile)
		if err != nil {
			return nil, fmt.Errorf("reading the provider's certificate authority: %w", err)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s holds no certificate in PEM", caFile)
		}
	}
	return &http.Client{Transport: guarded{transport}, Timeout: requestTimeout}, nil
}

type guarded struct{ next http.RoundTripper }

func (g guarded) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := CheckURL(request.URL.String()); err != nil {
		if request.Body != nil {
			request.Body.Close()
		}
		return nil, err
	}
	response, err := g.next.RoundTrip(request)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	}
	return response, err
}
