package auth

import (
	"errors"
	"strings"
	"testing"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func TestTheHashOfASecretIsAPasswordWithoutScram(t *testing.T) {
	w, a, _ := scramWorld(t)
	secret := Secret(w.meta.Users[0].PasswordHash)
	if whole, err := secret.In(compat.Cluster{}); err != nil || whole != string(secret) {
		t.Errorf("stored as %q, %v", whole, err)
	}
	if _, verifier := secret.parts(); Secret(verifier).Hash() != "" {
		t.Error("a verifier passes for a hash")
	}
	w.change(func(m *metastore.MetaSnapshot) { m.Users[0].PasswordHash = secret.Hash() })
	if !beginScram(t, a, "ann", nil).NeedsPassword() {
		t.Error("the hash includes the verifier")
	}
	if _, _, err := a.Password(t.Context(), "ann", "right", "h"); err != nil {
		t.Error(err)
	}
}

func TestAnUnreadableSecretAdmitsNobody(t *testing.T) {
	w, a, log := scramWorld(t)
	hash, verifier := Secret(w.meta.Users[0].PasswordHash).parts()
	parts := strings.Split(hash, "$")
	parts[len(parts)-2] = "" // the salt
	w.change(func(m *metastore.MetaSnapshot) {
		m.Users[0].PasswordHash, m.Users[1].PasswordHash, m.Users[2].PasswordHash = strings.Join(parts, "$"), verifier[:len(verifier)/2], verifier[:len(verifier)/2]
	})
	for _, user := range []string{"ann", "bob"} {
		if _, _, err := a.Password(t.Context(), user, "right", user); sqlstate.CodeOf(err) != sqlstate.InvalidPassword {
			t.Errorf("%s by password: %v", user, err)
		}
	}
	if err := prove(t, beginScram(t, a, "carl", nil), ScramSHA256, "n,,", "", "right"); sqlstate.CodeOf(err) != sqlstate.InvalidPassword {
		t.Errorf("by SCRAM: %v", err)
	}
	for _, user := range []string{"ann", "bob", "carl"} {
		if !strings.Contains(log.String(), `cannot be read" user=`+user) {
			t.Errorf("the log does not name %s: %s", user, log)
		}
	}
}

func TestNobodyLogsInWithoutASigningKey(t *testing.T) {
	w, a, _ := scramWorld(t)
	w.change(func(m *metastore.MetaSnapshot) { m.Keys = nil })
	if _, token, err := a.Password(t.Context(), "ann", "right", "h"); !errors.Is(err, errNoKey) || token != "" {
		t.Errorf("by password: token %q, error %v", token, err)
	}
	if _, err := a.BeginScram(t.Context(), "ann", "h", nil); !errors.Is(err, errNoKey) {
		t.Errorf("by SCRAM: %v", err)
	}
}
