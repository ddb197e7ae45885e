package auth

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/gateway/internal/provider"
	"skein/internal/base/compat"
	"skein/internal/base/signon"
	"skein/internal/metastore"
	"skein/internal/testing/oidctest"
	"skein/sqlstate"
)

// TestSignOnLife covers what depends on the clock, the cluster's version and the meta group's quorum.
func TestSignOnLife(t *testing.T) {
	mock, log := oidctest.New(t), slog.New(slog.DiscardHandler)
	p, err := provider.New(provider.Config{Info: signon.Info{Issuer: mock.URL, Audience: oidctest.ClientID}, SuperuserGroups: []string{"admins"}}, log)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { p.Run(t.Context()) })
	t.Cleanup(running.Wait)
	w := &world{now: time.Now(), meta: &metastore.MetaSnapshot{
		Version: 9, ClusterID: "c1", Keys: []catalog.SigningKey{signingKey(1)},
		Users: []metastore.User{{ID: 1, Name: "ann", Credential: 5, Link: &metastore.Link{Issuer: mock.URL, Subject: "id of ann"}}},
	}}
	recorded, logins, quorum := 0, 0, error(nil)
	a, err := New(Config{Directory: w, Now: w.clock, TokenLife: 8 * time.Hour, Logger: log, Counted: func(string) { logins++ }, SignOn: &SignOn{
		Provider: p,
		Record: func(context.Context, metastore.SignOn) (*metastore.LinkChange, error) {
			recorded++
			return nil, quorum
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	call := func(token string, want sqlstate.Code) (Identity, string) {
		t.Helper()
		id, next, err := a.Header(t.Context(), "Bearer "+token, "h")
		if (err != nil || want != "") && (err == nil || sqlstate.CodeOf(err) != want) {
			t.Fatalf("%v, want %q", err, want)
		}
		return id, next
	}
	token := mock.Sign("ann", nil)
	call(token, sqlstate.ObjectNotInState)
	w.change(func(m *metastore.MetaSnapshot) { m.Compatibility = compat.Cluster{Active: compat.Version} })

	first, own := call(token, "")
	for range 3 {
		call(token, "")
	}
	if recorded != 1 || logins != 2 {
		t.Errorf("one token was recorded %d times, and there were %d logins", recorded, logins)
	}

	quorum = sqlstate.New(sqlstate.UnknownTxnOutcome, "no quorum")
	call(mock.Sign("ann", nil), "")
	call(mock.Sign("ann", oidctest.Claims{"groups": "admins"}), sqlstate.CannotConnectNow)
	call(mock.Sign("bob", nil), sqlstate.CannotConnectNow)

	w.pass(7 * time.Hour)
	call(token, sqlstate.InvalidAuthorization)
	if id, renewed := call(own, ""); renewed != "" || id.CheckExpiry(w.clock()) != nil || id.CheckExpiry(w.clock().Add(2*time.Hour)) == nil {
		t.Errorf("%+v, renewed: %v", id, renewed != "")
	}
	w.pass(2 * time.Hour)
	call(own, sqlstate.InvalidAuthorization)

	if _, login := WithLogin(t.Context(), w.Metadata(), first); login.Check(w.Metadata()) != nil {
		t.Error("a connection ends early")
	}
	first.Until = time.Now()
	if _, login := WithLogin(t.Context(), w.Metadata(), first); sqlstate.CodeOf(login.Check(w.Metadata())) != sqlstate.InvalidAuthorization {
		t.Error("a connection outlasts its login")
	}
}
