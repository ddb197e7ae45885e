package jointoken

import (
	"bytes"
	"encoding/base64"
	"strings"
	"testing"

	"skein/catalog"
	"skein/sqlstate"
)

var keys = []catalog.SigningKey{{ID: 1, Secret: bytes.Repeat([]byte{1}, 32)}, {ID: 2, Secret: bytes.Repeat([]byte{2}, 32)}}

func sign(t *testing.T, claims TokenClaims, key catalog.SigningKey) string {
	t.Helper()
	token, err := Sign(claims, key.Secret)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestOnlyTheNamedKeyVerifiesAToken(t *testing.T) {
	token := sign(t, TokenClaims{Key: 2, ExpiresMS: 1}, keys[1])
	if !Verify(" "+token+"\n", keys) {
		t.Error("a valid token is refused")
	}
	if Verify(token, keys[:1]) {
		t.Error("a token outlives its key")
	}
	if Verify(sign(t, TokenClaims{Key: 2}, keys[0]), keys) {
		t.Error("a token is accepted with the signature of another key than it names")
	}
	longer := strings.Split(sign(t, TokenClaims{Key: 2, ExpiresMS: 2}, keys[1]), ".")
	if longer[2] = strings.Split(token, ".")[2]; Verify(strings.Join(longer, "."), keys) {
		t.Error("a token is accepted with the signature of other claims")
	}
}

func TestMalformedTokensAreRefused(t *testing.T) {
	token := sign(t, TokenClaims{Key: 1}, keys[0])
	parts := strings.Split(token, ".")
	withClaims := func(text string) string { return parts[0] + "." + text + "." + parts[2] }
	for name, text := range map[string]string{
		"empty":             "",
		"another prefix":    "x" + token,
		"no signature":      parts[0] + "." + parts[1],
		"a short signature": token[:len(token)-4],
		"no base64":         withClaims("?"),
		"an unknown claim":  withClaims(base64.RawURLEncoding.EncodeToString([]byte(`{"key":1,"other":1}`))),
		"too long":          sign(t, TokenClaims{Key: 1, Nonce: make([]byte, maxTokenText)}, keys[0]),
	} {
		if _, err := Parse(text); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization || Verify(text, keys) {
			t.Errorf("%s: verified: %t, error: %v", name, Verify(text, keys), err)
		}
	}
}
