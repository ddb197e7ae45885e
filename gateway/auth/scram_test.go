package auth

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"skein/internal/metastore"
	"skein/sqlstate"
)

// scramWorld gives ann a hash and a verifier. Bob has only a hash, and carl no password.
func scramWorld(t *testing.T) (*world, *Authenticator, *bytes.Buffer) {
	w, log := newWorld(t), new(bytes.Buffer)
	secret, err := NewSecret("right")
	if err != nil {
		t.Fatal(err)
	}
	w.meta.Users[0].PasswordHash = string(secret)
	return w, newAuthenticator(t, w, log), log
}

func beginScram(t *testing.T, a *Authenticator, user string, binding []byte) *Scram {
	t.Helper()
	s, err := a.BeginScram(t.Context(), user, "h", binding)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// prove plays the client. The header begins its first message, and seen is the channel binding data that it has.
func prove(t *testing.T, s *Scram, mechanism, header, seen, password string) error {
	t.Helper()
	const bare = "n=,r=abc"
	challenge, err := s.Challenge(mechanism, header+bare)
	if err != nil {
		return err
	}
	parts := strings.Split(challenge, ",")
	salt, _ := base64.StdEncoding.DecodeString(parts[1][2:])
	salted, _ := pbkdf2.Key(sha256.New, password, salt, 4096, sha256.Size)
	signed := "c=" + base64.StdEncoding.EncodeToString([]byte(header+seen)) + "," + parts[0]
	proof, transcript := mac(salted, "Client Key"), bare+","+challenge+","+signed
	stored := sha256.Sum256(proof)
	subtle.XORBytes(proof, proof, mac(stored[:], transcript))
	id, signature, err := s.Verify(t.Context(), signed+",p="+base64.StdEncoding.EncodeToString(proof))
	if err == nil && (id.User != s.who.user || signature != "v="+base64.StdEncoding.EncodeToString(mac(mac(salted, "Server Key"), transcript))) {
		t.Errorf("%+v, signed %q", id, signature)
	}
	return err
}

func TestScram(t *testing.T) {
	w, a, log := scramWorld(t)
	const bind = "p=tls-server-end-point,,"
	for _, c := range []struct {
		user, password, mechanism, header, seen string
		binding                                 []byte
		want                                    sqlstate.Code
	}{
		{"ann", "right", ScramSHA256, "n,,", "", nil, ""},
		{"ann", "right", ScramSHA256, "y,,", "", nil, ""},
		{"ann", "right", ScramSHA256, "n,,", "", []byte("ours"), ""},
		{"ann", "right", ScramSHA256Plus, bind, "ours", []byte("ours"), ""},
		{"ann", "right", ScramSHA256Plus, bind, "another", []byte("ours"), sqlstate.InvalidAuthorization},
		{"ann", "right", ScramSHA256, "y,,", "", []byte("ours"), sqlstate.InvalidAuthorization},
		{"ann", "right", ScramSHA256Plus, bind, "", nil, sqlstate.ProtocolViolation},
		{"ann", "right", ScramSHA256Plus, "n,,", "", []byte("ours"), sqlstate.ProtocolViolation},
		{"ann", "right", ScramSHA256, bind, "ours", []byte("ours"), sqlstate.ProtocolViolation},
		{"ann", "right", ScramSHA256, "n,a=bob,", "", nil, sqlstate.FeatureNotSupported},
		{"ann", "wrong", ScramSHA256, "n,,", "", nil, sqlstate.InvalidPassword},
		{"bob", "bob's", ScramSHA256, "n,,", "", nil, sqlstate.InvalidPassword},
		{"carl", "", ScramSHA256, "n,,", "", nil, sqlstate.InvalidPassword},
		{"nobody", "right", ScramSHA256, "n,,", "", nil, sqlstate.InvalidPassword},
	} {
		if err := prove(t, beginScram(t, a, c.user, c.binding), c.mechanism, c.header, c.seen, c.password); sqlstate.CodeOf(err) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if text := log.String(); !strings.Contains(text, "event=login user=ann host=h sqlstate=00000") || !strings.Contains(text, `"a login failed" user=nobody`) {
		t.Errorf("the log says %s", text)
	}

	begun := beginScram(t, a, "ann", nil)
	w.change(func(m *metastore.MetaSnapshot) { m.Users[0].Credential++ })
	if err := prove(t, begun, ScramSHA256, "n,,", "", "right"); sqlstate.CodeOf(err) != sqlstate.InvalidPassword {
		t.Errorf("with a password that has changed during the login: %v", err)
	}
	w.change(func(m *metastore.MetaSnapshot) { m.Users[0].NoLogin = true })
	if err := prove(t, beginScram(t, a, "ann", nil), ScramSHA256, "n,,", "", "right"); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
		t.Errorf("with NOLOGIN: %v", err)
	}
}

func TestScramSharesTheThrottle(t *testing.T) {
	w, a, _ := scramWorld(t)
	a.throttle.failures.Add(attempt{"ann", "h"}, &failures{count: 10, until: w.clock().Add(time.Minute)})
	if err := prove(t, beginScram(t, a, "ann", nil), ScramSHA256, "n,,", "", "right"); sqlstate.CodeOf(err) != sqlstate.TooManyRequests {
		t.Errorf("while throttled: %v", err)
	}
	w.pass(time.Minute)
	_ = prove(t, beginScram(t, a, "ann", nil), ScramSHA256, "n,,", "", "wrong")
	if _, _, err := a.Password(t.Context(), "ann", "right", "h"); sqlstate.CodeOf(err) != sqlstate.TooManyRequests {
		t.Errorf("by password, after another failure: %v", err)
	}
	w.pass(time.Minute)
	if err := prove(t, beginScram(t, a, "ann", nil), ScramSHA256, "n,,", "", "right"); err != nil || a.throttle.failures.Len() != 0 {
		t.Errorf("after the delay: %v", err)
	}
}

func TestUnknownUsersLookLikeOthers(t *testing.T) {
	w, a, log := scramWorld(t)
	salt := func(a *Authenticator, user string) string {
		challenge, _ := beginScram(t, a, user, nil).Challenge(ScramSHA256, "n,,n=,r=abc")
		_, rest, _ := strings.Cut(challenge, ",")
		return rest
	}
	made := salt(a, "nobody")
	if made != salt(newAuthenticator(t, w, log), "nobody") || made == salt(a, "other") || len(made) != len(salt(a, "ann")) {
		t.Errorf("the salt of an unknown user is %q", made)
	}
	for user, want := range map[string]bool{"ann": false, "bob": true, "carl": false, "nobody": false} {
		if beginScram(t, a, user, nil).NeedsPassword() != want {
			t.Errorf("%s needs a password: %t", user, !want)
		}
	}
	w.change(func(m *metastore.MetaSnapshot) { m.Users = m.Users[1:] })
	if !beginScram(t, a, "nobody", nil).NeedsPassword() {
		t.Error("an unknown user stands out where nobody has a verifier")
	}
}

func TestSecrets(t *testing.T) {
	w, a, _ := scramWorld(t)
	both := w.meta.Users[0].PasswordHash
	hashed, scram := Secret(both).parts()
	for i, text := range []string{both, hashed, scram} {
		secret, err := a.SecretOf(t.Context(), text)
		if err != nil || string(secret) != text {
			t.Errorf("%d: %q, %v", i, secret, err)
		}
		w.change(func(m *metastore.MetaSnapshot) {
			m.Users[0].PasswordHash, m.Users[0].Credential = text, uint64(100+i)
		})
		for password, want := range map[string]sqlstate.Code{"right": "", text: sqlstate.InvalidPassword} {
			if _, _, err := a.Password(t.Context(), "ann", password, "h"); sqlstate.CodeOf(err) != want {
				t.Errorf("%d: %q: %v", i, password, err)
			}
		}
	}
	for _, text := range []string{
		verifierPrefix, hashed + " ", hashed + " x", both + " " + scram, scram + " " + hashed, scram[:len(scram)-4],
		strings.Replace(scram, "4096", "1", 1), strings.Replace(scram, "4096", "99999999", 1),
	} {
		if _, err := a.SecretOf(t.Context(), text); sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestSASLPrep(t *testing.T) {
	for password, want := range map[string]string{
		"plain word": "plain word", "a\u00a0b\u200bc": "a b c", "so\u00adft\u1806": "soft", "\u2168": "IX", "e\u0301": "\u00e9", "\u05d0\u00a0\u05d1": "\u05d0 \u05d1",
		// These are prohibited.
		"\u00ad": "", "\u2168\a": "", "\u2168\U0001F600": "", "\u2168\xff": "", "\u05d0\u00a01": "",
	} {
		if got := saslPrep(password); got != want && (want != "" || got != password) {
			t.Errorf("%+q becomes %+q", password, got)
		}
	}
}

func FuzzScram(f *testing.F) {
	f.Add("n,,n=,r=abc", "c=biws,r=abc,p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")
	f.Add("p=tls-server-end-point,,n=a,r=b,x=y", verifierPrefix+"4096:c2FsdHNhbHQ=$AA==:AA==")
	f.Fuzz(func(t *testing.T, first, final string) {
		a := newAuthenticator(t, &world{meta: &metastore.MetaSnapshot{}}, new(bytes.Buffer))
		s := &Scram{a: a, real: true, verifier: &verifier{newIterations, a.key, a.key, a.key}}
		_, _ = s.Challenge(ScramSHA256, first)
		if _, _, err := s.Verify(t.Context(), final); err == nil {
			t.Error("a login has succeeded without the password")
		}
		if v, err := parseVerifier(final); err == nil && v.String() != final {
			t.Errorf("the verifier is read as %s", v)
		}
	})
}

func TestScramRefusesAMalformedFirstMessage(t *testing.T) {
	_, a, _ := scramWorld(t)
	for _, first := range []string{"", "n,,n=", "n,,r=abc,n=", "n,,n=,r=", "n,,n=,r=a b", "n,,n=,r=é", "n,,m=x,n=,r=abc"} {
		if challenge, err := beginScram(t, a, "ann", nil).Challenge(ScramSHA256, first); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
			t.Errorf("%q gets the challenge %q, error %v", first, challenge, err)
		}
	}
}
