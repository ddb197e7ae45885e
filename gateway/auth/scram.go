package auth

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"skein/gateway/internal/audit"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// The SASL mechanisms.
const (
	ScramSHA256     = "SCRAM-SHA-256"
	ScramSHA256Plus = ScramSHA256 + "-PLUS"
)

// renewalTimeout bounds how long the start of a SCRAM login waits for newer metadata.
const renewalTimeout = time.Second

// Scram is the server's side of one login by SCRAM-SHA-256 (RFC 5802 and 7677). A user who does not exist,
// or has no verifier, goes through the same steps, and fails like one with a wrong password.
type Scram struct {
	a        *Authenticator
	who      attempt
	user     metastore.User
	verifier *verifier
	real     bool   // the verifier is the user's own, and not a mock
	binding  []byte // the channel's tls-server-end-point data, nil for none

	// Challenge sets these.
	finalPrefix string // how the client's final message must begin
	transcript  string // the first two messages
}

// BeginScram begins the login of a user who connects from a host. binding is the tls-server-end-point
// data of the connection, or nil if it has none.
func (a *Authenticator) BeginScram(ctx context.Context, user, host string, binding []byte) (*Scram, error) {
	// The salt is sent before the password is tried, so the metadata cannot be renewed after a failure.
	renewing, cancel := context.WithTimeout(ctx, renewalTimeout)
	defer cancel()
	a.renewMetadata(renewing)
	meta := a.cfg.Directory.Metadata()
	if len(meta.Keys) == 0 {
		return nil, errNoKey
	}
	// The mock salt of a name is the same on every gateway.
	salt := mac(meta.Keys[0].Secret, "skein SCRAM salt of "+user)[:saltBytes]
	s := &Scram{a: a, who: attempt{user, host}, binding: binding, verifier: &verifier{newIterations, salt, a.decoy.key, a.decoy.key}}
	s.user, _ = meta.User(user)
	if _, text := Secret(s.user.PasswordHash).parts(); text != "" {
		if v, err := parseVerifier(text); err != nil {
			a.cfg.Logger.Error("the verifier of a user's password cannot be read", "user", user, "err", err)
		} else {
			s.verifier, s.real = v, true
		}
	}
	return s, nil
}

// NeedsPassword reports whether the user has a password without a verifier, and so can log in only by sending the
// password. While no user has a verifier, it is true for every name. With single sign-on it is true for every name
// without a verifier, because the client may have a token to send.
func (s *Scram) NeedsPassword() bool {
	if s.user.PasswordHash != "" || s.a.cfg.SignOn != nil {
		return !s.real
	}
	return !slices.ContainsFunc(s.a.cfg.Directory.Metadata().Users, func(u metastore.User) bool { return Secret(u.PasswordHash).HasVerifier() })
}

// Mechanisms returns the SASL mechanisms that the client may choose from, the strongest first.
func (s *Scram) Mechanisms() []string {
	if s.binding == nil {
		return []string{ScramSHA256}
	}
	return []string{ScramSHA256Plus, ScramSHA256}
}

func malformedScram(what string) error {
	return sqlstate.New(sqlstate.ProtocolViolation, "malformed SCRAM message: %s", what)
}

// Challenge answers the client's first message. It ignores the user name in it, as PostgreSQL does.
func (s *Scram) Challenge(mechanism, first string) (string, error) {
	parts := strings.SplitN(first, ",", 5) // channel binding, authorization, user, nonce, extensions
	if len(parts) < 4 || !strings.HasPrefix(parts[2], "n=") || !strings.HasPrefix(parts[3], "r=") || parts[3] == "r=" ||
		strings.ContainsFunc(parts[3], func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", malformedScram("the first one needs a header, a user and a nonce")
	}
	header := parts[0] + "," + parts[1] + ","
	bound := []byte(header)
	switch flag := parts[0]; {
	case !slices.Contains(s.Mechanisms(), mechanism):
		return "", malformedScram("the mechanism was not offered")
	case parts[1] != "":
		return "", sqlstate.New(sqlstate.FeatureNotSupported, "an authorization identity is not supported").WithHint("Use SET ROLE after the login.")
	case mechanism == ScramSHA256Plus && flag == "p=tls-server-end-point":
		bound = append(bound, s.binding...)
	case mechanism == ScramSHA256 && flag == "y" && s.binding != nil:
		return "", sqlstate.New(sqlstate.InvalidAuthorization, "the client has not seen the gateway's offer of channel binding").
			WithHint("Something between the client and the gateway has changed the messages.")
	case mechanism != ScramSHA256 || flag != "n" && flag != "y":
		return "", malformedScram("the channel binding does not fit the mechanism")
	}
	nonce := parts[3] + rand.Text()
	challenge := fmt.Sprintf("%s,s=%s,i=%d", nonce, base64.StdEncoding.EncodeToString(s.verifier.salt), s.verifier.iterations)
	s.finalPrefix = "c=" + base64.StdEncoding.EncodeToString(bound) + "," + nonce + ","
	s.transcript = first[len(header):] + "," + challenge + ","
	return challenge, nil
}

// Verify checks the client's final message, after Challenge, and returns the server's. It throttles, counts
// and audits the login as Password does.
func (s *Scram) Verify(ctx context.Context, final string) (_ Identity, signature string, _ error) {
	signed, encoded, _ := strings.Cut(final, ",p=")
	proof, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(proof) != sha256.Size {
		return Identity{}, "", s.a.Refuse(ctx, s.who.user, s.who.host, malformedScram("the final one has no proof"))
	}
	if s.finalPrefix == "" || !strings.HasPrefix(signed+",", s.finalPrefix) {
		err = sqlstate.New(sqlstate.InvalidAuthorization, "the channel binding or the nonce of the SCRAM login does not match").
			WithHint("Behind a proxy that ends TLS, connect with channel_binding=disable.")
	} else {
		subtle.XORBytes(proof, proof, mac(s.verifier.storedKey, s.transcript+signed))
		stored := sha256.Sum256(proof)
		err = s.decide(ctx, hmac.Equal(stored[:], s.verifier.storedKey) && s.real)
	}
	if err := s.a.finishLogin(audit.WithHost(ctx, s.who.host), s.who, byScram, s.user, err); err != nil {
		return Identity{}, "", err
	}
	return identityOf(s.user), "v=" + base64.StdEncoding.EncodeToString(mac(s.verifier.serverKey, s.transcript+signed)), nil
}

// decide ends an attempt whose proof was checked. A throttled attempt waits or fails, whatever its proof.
func (s *Scram) decide(ctx context.Context, proven bool) error {
	now, _ := s.a.cfg.Directory.Metadata().User(s.who.user)
	proven = proven && now.ID == s.user.ID && now.Credential == s.user.Credential
	s.user = now
	if proven && s.a.throttle.pass(s.who) {
		return nil
	}
	leave, err := s.a.throttle.enter(ctx, s.who)
	if err != nil {
		return err
	}
	if !proven {
		leave(wrong)
		return wrongPassword(s.who.user)
	}
	leave(right)
	return nil
}
