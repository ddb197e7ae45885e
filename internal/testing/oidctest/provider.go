// Package oidctest is an OpenID Connect provider for tests. It serves discovery and keys on the loopback
// interface, and signs whatever claims a test asks for.
package oidctest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"
)

// ClientID is the audience of tokens, unless their claims name another.
const ClientID = "skein-test"

// Claims are those of a token. A nil value removes a default claim.
type Claims map[string]any

// State is how a Provider answers.
type State int32

// The states.
const (
	Up      State = iota
	Failing       // answers 503
	Hanging       // answers nothing until the client leaves
)

// Provider is safe for concurrent use.
type Provider struct {
	// URL is the issuer.
	URL string
	// Mux takes a test's handlers for /authorize, /token and /device, which discovery names.
	Mux *http.ServeMux

	t        testing.TB
	state    atomic.Int32
	requests atomic.Int64

	mu   sync.Mutex
	keys []jose.JSONWebKey // private; the last one signs
}

// New starts a provider that ends with the test.
func New(t testing.TB) *Provider {
	p := &Provider{Mux: http.NewServeMux(), t: t}
	p.Rotate()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.requests.Add(1)
		switch State(p.state.Load()) {
		case Failing:
			http.Error(w, "the provider is down", http.StatusServiceUnavailable)
		case Hanging:
			select {
			case <-r.Context().Done():
			case <-t.Context().Done():
			}
		default:
			p.Mux.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	p.URL = server.URL
	p.Mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, map[string]any{
			"issuer": p.URL, "jwks_uri": p.URL + "/keys", "id_token_signing_alg_values_supported": []string{"ES256"},
			"authorization_endpoint": p.URL + "/authorize", "token_endpoint": p.URL + "/token", "device_authorization_endpoint": p.URL + "/device",
		})
	})
	p.Mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) { reply(w, p.PublicKeys()) })
	return p
}

func reply(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails only if the client has gone
}

// Set changes how the provider answers later requests.
func (p *Provider) Set(s State) { p.state.Store(int32(s)) }

// Requests counts the HTTP requests so far.
func (p *Provider) Requests() int { return int(p.requests.Load()) }

// PublicKeys returns the key set that the provider publishes.
func (p *Provider) PublicKeys() (set jose.JSONWebKeySet) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, key := range p.keys {
		set.Keys = append(set.Keys, key.Public())
	}
	return set
}

// Rotate publishes a new key, which signs from now on. The older keys stay published.
func (p *Provider) Rotate() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		p.t.Fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keys = append(p.keys, jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: "ES256", Use: "sig"})
}

// Withdraw stops publishing all keys but the newest.
func (p *Provider) Withdraw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keys = p.keys[len(p.keys)-1:]
}

// Claims returns the claims of a user's token: a verified e-mail address, an hour's life, and the changes.
func (p *Provider) Claims(email string, changes Claims) jwt.MapClaims {
	now := time.Now()
	claims := jwt.MapClaims{
		"iss": p.URL, "aud": ClientID, "sub": "id of " + email, "email": email, "email_verified": true,
		"iat": now.Unix(), "exp": now.Add(time.Hour).Unix(),
	}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	return claims
}

// Sign returns a token with Claims.
func (p *Provider) Sign(email string, changes Claims) string {
	p.mu.Lock()
	key := p.keys[len(p.keys)-1]
	p.mu.Unlock()
	token := jwt.NewWithClaims(jwt.SigningMethodES256, p.Claims(email, changes))
	token.Header["kid"] = key.KeyID
	text, err := token.SignedString(key.Key)
	if err != nil {
		p.t.Error(err)
	}
	return text
}
