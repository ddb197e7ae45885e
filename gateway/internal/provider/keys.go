package provider

import (
	"context"
	"crypto"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"skein/sqlstate"
)

const (
	// gapsPerRefresh is the time between two regular fetches, in multiples of Config.FetchGap: a minute.
	gapsPerRefresh = 30
	// keyTimeout bounds a login's wait for a key.
	keyTimeout = 5 * time.Second
	// maxKeys bounds the keys that a token without a key id is tried with.
	maxKeys = 100
)

// keyPrint identifies a key by its id and its content.
type keyPrint struct{ id, thumbprint string }

// keySet is the outcome of one fetch. It is never modified.
type keySet struct {
	keys     map[keyPrint]jose.JSONWebKey // after a failure, those of the last success
	began    time.Time
	failed   bool
	replaced chan struct{} // closed when the next fetch has ended
}

// keyring keeps a provider's keys up to date. oidc.RemoteKeySet is unsuitable: it keeps a withdrawn key until an
// unknown one appears, and fetches for every bad signature.
type keyring struct {
	issuer  string
	client  *http.Client
	gap     time.Duration
	log     *slog.Logger
	current atomic.Pointer[keySet]
	wanted  chan struct{} // asks for an early fetch
	url     string        // of the keys, or "" before discovery; only run uses it
}

func newKeyring(issuer string, client *http.Client, gap time.Duration, log *slog.Logger) *keyring {
	k := &keyring{issuer: issuer, client: client, gap: gap, log: log, wanted: make(chan struct{}, 1)}
	k.current.Store(&keySet{replaced: make(chan struct{})})
	return k
}

func (k *keyring) run(ctx context.Context) {
	for {
		old, next := k.current.Load(), &keySet{began: time.Now(), replaced: make(chan struct{})}
		var err error
		next.keys, err = k.fetch(ctx)
		if err != nil {
			next.keys, next.failed, k.url = old.keys, true, ""
		}
		switch {
		case ctx.Err() != nil:
			return
		case next.failed && !old.failed:
			k.log.Warn("the keys of the identity provider cannot be fetched", "issuer", k.issuer, "known_keys", len(old.keys), "err", fmt.Sprintf("%.300v", err))
		case old.failed && !next.failed:
			k.log.Info("the identity provider answers again", "issuer", k.issuer)
		}
		k.current.Store(next)
		close(old.replaced)
		select {
		case <-ctx.Done():
		case <-time.After(k.gap):
		}
		select {
		case <-ctx.Done():
			return
		case <-k.wanted:
		case <-time.After((gapsPerRefresh - 1) * k.gap):
		}
	}
}

func (k *keyring) fetch(ctx context.Context) (map[keyPrint]jose.JSONWebKey, error) {
	if k.url == "" {
		found, err := oidc.NewProvider(oidc.ClientContext(ctx, k.client), k.issuer)
		if err != nil {
			return nil, fmt.Errorf("discovery: %w", err)
		}
		var document struct {
			Keys string `json:"jwks_uri"`
		}
		if err := found.Claims(&document); err != nil || document.Keys == "" {
			return nil, errors.New("discovery: the document has no jwks_uri")
		}
		k.url = document.Keys
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, k.url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Cache-Control", "no-cache")
	response, err := k.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", k.url, response.Status)
	}
	var set struct{ Keys []json.RawMessage }
	if err := json.NewDecoder(response.Body).Decode(&set); err != nil {
		return nil, fmt.Errorf("reading %s: %w", k.url, err)
	}
	if set.Keys == nil || len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("%s is not a set of at most %d keys", k.url, maxKeys)
	}
	return signingKeys(set.Keys), nil
}

// signingKeys leaves out the keys that are not public, not for signatures, or not understood, as RFC 7517 asks.
func signingKeys(published []json.RawMessage) map[keyPrint]jose.JSONWebKey {
	keys := map[keyPrint]jose.JSONWebKey{}
	for _, text := range published {
		var key jose.JSONWebKey
		if json.Unmarshal(text, &key) != nil || !key.IsPublic() || key.Use != "" && key.Use != "sig" {
			continue
		}
		if thumbprint, err := key.Thumbprint(crypto.SHA256); err == nil {
			keys[keyPrint{key.KeyID, string(thumbprint)}] = key
		}
	}
	return keys
}

// signer is the oidc.KeySet of one verification. It keeps the outcome, because package oidc flattens the error to text.
type signer struct {
	keys     *keyring
	verified bool
	key      keyPrint
	err      error
}

func (s *signer) VerifySignature(ctx context.Context, text string) (payload []byte, _ error) {
	payload, s.key, s.err = s.keys.verify(ctx, text)
	s.verified = s.err == nil
	return payload, s.err
}

// verify checks a signature. Without the signature's key, it waits for a fetch that begins after the call.
func (k *keyring) verify(ctx context.Context, text string) ([]byte, keyPrint, error) {
	var allowed []jose.SignatureAlgorithm
	for _, name := range algorithms {
		allowed = append(allowed, jose.SignatureAlgorithm(name))
	}
	token, err := jose.ParseSignedCompact(text, allowed)
	if err != nil {
		return nil, keyPrint{}, refused("is malformed")
	}
	header, asked := token.Signatures[0].Header, time.Now()
	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	for set := k.current.Load(); ctx.Err() == nil; set = k.current.Load() {
		named := false
		for id, key := range set.keys {
			if header.KeyID != "" && header.KeyID != key.KeyID {
				continue
			}
			named = header.KeyID != ""
			if payload, err := token.Verify(key); err == nil && (key.Algorithm == "" || key.Algorithm == header.Algorithm) {
				return payload, id, nil
			}
		}
		fresh := set.began.After(asked)
		if named {
			return nil, keyPrint{}, refused("has a wrong signature")
		} else if fresh && set.failed {
			break
		} else if fresh {
			return nil, keyPrint{}, refused("is signed with a key that the provider does not publish")
		}
		select {
		case k.wanted <- struct{}{}:
		default:
		}
		select {
		case <-set.replaced:
		case <-ctx.Done():
		}
	}
	return nil, keyPrint{}, sqlstate.New(sqlstate.CannotConnectNow, "the token's key is not known, and the keys of %s cannot be fetched", k.issuer).
		WithHint("Retry later, or log in with a password. The gateway's log has the reason.")
}
