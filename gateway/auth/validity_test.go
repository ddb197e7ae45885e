package auth

import (
	"bytes"
	"testing"
	"time"

	"skein/internal/metastore"
	"skein/sqlstate"
)

func TestExpiredPasswordEndsCachedLoginsAndTokens(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	a := newAuthenticator(t, w, new(bytes.Buffer))
	unlimited, until := w.Metadata(), w.clock().Add(time.Minute).UnixMicro()
	w.change(func(m *metastore.MetaSnapshot) { m.Users[0].ValidUntil = &until })
	_, token, err := a.Password(ctx, "ann", "right", "h")
	if err != nil {
		t.Fatal(err)
	}
	w.pass(time.Minute)
	if _, _, err := a.Token(ctx, token); err != nil {
		t.Errorf("the token at the last moment: %v", err)
	}
	w.pass(time.Second)
	if _, _, err := a.Token(ctx, token); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
		t.Errorf("the token afterwards: %v", err)
	}
	if _, _, err := a.Password(ctx, "ann", "right", "h"); sqlstate.CodeOf(err) != sqlstate.InvalidPassword {
		t.Errorf("the password afterwards: %v", err)
	}
	w.next = unlimited
	w.pass(refreshEvery)
	if _, _, err := a.Password(ctx, "ann", "right", "h"); err != nil {
		t.Errorf("the password that another gateway has extended: %v", err)
	}
}
