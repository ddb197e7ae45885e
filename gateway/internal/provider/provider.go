// Package provider verifies the tokens of an OpenID Connect provider, and returns their user and the roles that their
// groups map to. It has no access to the cluster's users.
//
// Only Run sends requests to the provider. No error and no log record contains a token.
package provider

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/golang-jwt/jwt/v5"

	"skein/internal/base/signon"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// MaxToken bounds a token in bytes. It is PostgreSQL's bound of a password message.
const MaxToken = 65_535

// clockSkew is how far the provider's clock may be ahead.
const clockSkew = time.Minute

// algorithms are all asymmetric, so no public key can serve as an HMAC's secret.
var algorithms = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA}

// Config describes a provider, and what its claims mean.
type Config struct {
	signon.Info
	// Device is the client of the device flow, if it differs from Info's. Its tokens are accepted too.
	Device signon.Info
	// AllowedClients are the further clients whose tokens are accepted. "*" stands for all.
	AllowedClients []string
	// UserClaim (email) and GroupsClaim (groups) are names of claims, or paths with dots.
	UserClaim, GroupsClaim string
	// Roles has the roles that each group gives.
	Roles           map[string][]string
	SuperuserGroups []string
	// CreateUsers lets a first login create its user.
	CreateUsers bool
	// CA is a PEM file with the authorities of the provider's certificate, or "" for the system's.
	CA string
	// FetchGap is the least time between two fetches of the keys (2 seconds).
	FetchGap time.Duration
}

// Provider is safe for concurrent use.
type Provider struct {
	Config // never changed
	keys   *keyring
	// noGroups warns of the first token without the groups claim.
	noGroups sync.Once
}

// New returns a Provider without contacting it.
func New(cfg Config, log *slog.Logger) (*Provider, error) {
	client, err := signon.NewClient(cfg.CA)
	if err != nil {
		return nil, err
	}
	cfg.UserClaim, cfg.GroupsClaim = cmp.Or(cfg.UserClaim, "email"), cmp.Or(cfg.GroupsClaim, "groups")
	return &Provider{Config: cfg, keys: newKeyring(cfg.Issuer, client, cmp.Or(cfg.FetchGap, 2*time.Second), log)}, nil
}

// Run keeps the provider's keys up to date until ctx ends.
func (p *Provider) Run(ctx context.Context) { p.keys.run(ctx) }

// Published returns the configuration that clients may read without a login. The only secret in it is that of the
// device flow's own client.
func (p *Provider) Published() signon.Info {
	if p.Device.ClientID != "" {
		return p.Device
	}
	info := p.Info
	info.ClientSecret = ""
	return info
}

// Account is what a verified token says.
type Account struct {
	// FullName is the user claim. User is the same, or a short form if that is too long for a user's name.
	User, FullName string
	Link           metastore.Link
	expires        time.Time
	key            keyPrint
}

// Valid reports whether Verify would still accept an account's token. It is cheap.
func (p *Provider) Valid(a *Account, now time.Time) bool {
	_, published := p.keys.current.Load().keys[a.key]
	return published && !now.After(a.expires)
}

// IssuerOf returns the issuer that a token claims, without any check. It returns false if the text is no JWT.
func IssuerOf(text string) (issuer string, ok bool) {
	token, claims := peek(text)
	issuer, _ = claims["iss"].(string)
	return issuer, token != nil
}

// peek returns nil for a text that is no JWT.
func peek(text string) (*jwt.Token, jwt.MapClaims) {
	if len(text) > MaxToken || strings.Count(text, ".") != 2 {
		return nil, nil
	}
	claims := jwt.MapClaims{}
	token, _, err := jwt.NewParser(jwt.WithJSONNumber()).ParseUnverified(text, claims)
	if errors.Is(err, jwt.ErrTokenMalformed) {
		return nil, nil
	}
	return token, claims
}

func refused(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidAuthorization, "the token "+format, args...)
}

// Verify checks a token. It may wait a few seconds for a key that it does not know. Errors have SQLSTATE 28000,
// or 57P03 if the key cannot be fetched. With an error, the Account has at most User, and only if the signature is right.
func (p *Provider) Verify(ctx context.Context, text string, now time.Time) (Account, error) {
	token, claims := peek(text)
	if token == nil {
		return Account{}, refused("is not a signed JWT of at most %d bytes", MaxToken).
			WithHint("If the provider's access tokens are opaque, send the ID token.")
	}
	if algorithm, _ := token.Header["alg"].(string); !slices.Contains(algorithms, algorithm) {
		return Account{}, refused("has the algorithm %.20q, and needs a signature by RSA, ECDSA or Ed25519", algorithm)
	}
	if issuer, _ := claims["iss"].(string); issuer != p.Issuer { // A foreign token causes no fetch.
		return Account{}, refused("is of the issuer %.200q, and this gateway accepts those of %q", issuer, p.Issuer)
	}
	signer := &signer{keys: p.keys}
	verified, err := oidc.NewVerifier(p.Issuer, signer, &oidc.Config{
		SkipClientIDCheck: true, SupportedSigningAlgs: algorithms, Now: func() time.Time { return now },
	}).Verify(ctx, text)
	if !signer.verified {
		return Account{}, cmp.Or(signer.err, error(refused("is malformed")))
	}
	name, nameErr := p.user(claims)
	user := shortName(name)
	if err != nil {
		return Account{User: user}, explain(err)
	}
	link := metastore.Link{Issuer: p.Issuer, Subject: verified.Subject, IssuedAt: verified.IssuedAt.Unix()}
	if err := cmp.Or(p.checkAudience(verified.Audience), p.checkClient(verified.Audience, claims), checkLogin(verified, claims, now), nameErr, p.mapGroups(claims, &link)); err != nil {
		return Account{User: user}, err
	}
	return Account{User: user, FullName: name, Link: link, expires: verified.Expiry, key: signer.key}, nil
}

// explain rewords an error of package oidc about a token whose signature is valid.
func explain(err error) error {
	if expired, ok := errors.AsType[*oidc.TokenExpiredError](err); ok && expired.Expiry.IsZero() {
		return refused("has no claim \"exp\"")
	} else if ok {
		return refused("has expired at %s", expired.Expiry.UTC().Format(time.RFC3339)).WithHint("Get a new one from the provider, or run skein login.")
	}
	return refused("is refused: %.200v", err)
}

// checkLogin makes the checks that package oidc omits, or makes with a wider margin.
func checkLogin(token *oidc.IDToken, claims jwt.MapClaims, now time.Time) error {
	begins := token.IssuedAt
	if from, _ := claims.GetNotBefore(); from != nil && from.After(begins) {
		begins = from.Time
	}
	switch {
	case token.Subject == "" || len(token.Subject) > 255:
		return refused("needs a claim \"sub\" of 1 to 255 bytes")
	case token.IssuedAt.Unix() <= 0:
		return refused("has no claim \"iat\"")
	case begins.After(now.Add(clockSkew)):
		return refused("is not valid before %s", begins.UTC().Format(time.RFC3339)).WithHint("Compare the clocks of the gateway and the provider.")
	case claims["events"] != nil:
		return refused("reports an event, such as a logout, and is no login")
	}
	return nil
}
