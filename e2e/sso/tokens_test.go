package sso

import (
	"context"
	"encoding/base64"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// postgres connects to the other door, with a token as the password.
func (s *site) postgres(t *testing.T, user, token string) (*pgx.Conn, error) {
	address := url.URL{Scheme: "postgresql", User: url.UserPassword(user, token), Host: s.Postgres, Path: "skein", RawQuery: "sslmode=disable"}
	conn, err := pgx.Connect(harness.Context(t), address.String())
	if err == nil {
		t.Cleanup(func() { _ = conn.Close(context.Background()) }) // The server may be gone by then.
	}
	return conn, err
}

func expectValue(t *testing.T, conn *pgx.Conn, query, want string) {
	t.Helper()
	var got string
	if err := conn.QueryRow(harness.Context(t), query).Scan(&got); err != nil || got != want {
		t.Errorf("%s: %q, %v, want %q", query, got, err, want)
	}
}

// accepts checks both doors, and returns their connections.
func (s *site) accepts(t *testing.T, user, token string) (*client.Client, *pgx.Conn) {
	t.Helper()
	c := s.dial(t, token)
	harness.ExpectRows(t, c, "SELECT current_user", user)
	conn, err := s.postgres(t, user, token)
	harness.NoError(t, err)
	expectValue(t, conn, "SELECT current_user", user)
	return c, conn
}

// refuses checks both doors.
func (s *site) refuses(t *testing.T, kind, token string) {
	t.Helper()
	_, overFlight := s.dial(t, token).Exec(harness.Context(t), "SELECT 1")
	_, overPostgres := s.postgres(t, ann, token)
	for _, err := range []error{overFlight, overPostgres} {
		if !strings.HasPrefix(harness.SQLState(err), "28") || strings.Contains(err.Error(), "eyJ") {
			t.Errorf("%s token: %v, want a refusal that does not show it", kind, err)
		}
	}
	s.accepts(t, ann, s.provider.idToken(ann)) // This also ends the delay after failures.
}

func TestTokensOnBothDoors(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	p := s.provider
	token := p.idToken(ann)
	c, conn := s.accepts(t, ann, token)
	harness.ExpectRows(t, c, "TABLE geese", "1")
	expectValue(t, conn, "SELECT id::text FROM geese", "1")
	harness.Refused(t, c, "CREATE USER eve", "42501")
	asBob, _ := s.accepts(t, bob, p.idToken(bob))
	harness.Refused(t, asBob, "TABLE geese", "42501")
	if _, err := s.postgres(t, bob, token); !strings.HasPrefix(harness.SQLState(err), "28") {
		t.Errorf("the token of another user: %v", err)
	}

	p.set(state{"clock": -2 * 3600})
	expired := p.idToken(ann)
	p.set(state{"clock": 0})
	s.refuses(t, "an expired", expired)
	ofOtherClient, _ := p.tokens("other", ann, "")
	s.refuses(t, "another client's", ofOtherClient)
	_, ofOtherServer := p.tokens("skein", ann, audience)
	s.refuses(t, "another audience's", ofOtherServer)
	s.refuses(t, "another provider's", startProvider(t).idToken(ann))
	parts := strings.Split(token, ".")
	s.refuses(t, "an unsigned", base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))+"."+parts[1]+".")
	s.refuses(t, "a changed", parts[0]+"."+parts[1]+"."+strings.Split(p.idToken(bob), ".")[2])

	// The gateway may pause between two requests for keys.
	p.set(state{"rotate": true})
	rotated := p.idToken(ann)
	harness.Until(t, s.dial(t, rotated), "SELECT current_user", ann)
	s.accepts(t, ann, rotated)
	s.accepts(t, ann, token)

	harness.MustExec(t, c, "BEGIN")
	harness.MustExec(t, c, "INSERT INTO geese VALUES (2)")
	p.set(state{"up": false})
	harness.MustExec(t, c, "COMMIT")
	expectValue(t, conn, "SELECT count(*)::text FROM geese", "2")
	s.accepts(t, ann, rotated)
	harness.ExpectRows(t, harness.DialAs(t, s.Flight, client.Access{User: "boss", Password: password}), "SELECT current_user", "boss")
	_, err := s.postgres(t, "boss", password)
	harness.NoError(t, err)

	// A token's time has whole seconds, and only a later one changes the roles.
	p.set(state{"up": true, "clock": 2, "groups": state{bob: []string{"staff", "admins"}}})
	harness.Refused(t, s.dial(t, p.idToken(ann)), "TABLE geese", "42501")
	harness.MustExec(t, s.dial(t, p.idToken(bob)), "CREATE USER eve")
	if strings.Contains(s.Stderr.String(), "eyJ") {
		t.Error("the gateway's log has a token")
	}
}

func TestAccessTokens(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--oidc-audience", audience)
	id, access := s.provider.tokens("skein", ann, audience)
	c, _ := s.accepts(t, ann, access)
	harness.ExpectRows(t, c, "TABLE geese", "1")
	harness.Refused(t, s.dial(t, id), "SELECT 1", "28000")

	m := s.machine(t)
	m.login(ann)
	first := m.run(m.skein("token"), 0)
	m.age()
	m.is(ann)
	if second := m.run(m.skein("token"), 0); second == first {
		t.Error("the access token was not refreshed")
	}
}
