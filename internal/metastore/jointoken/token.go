package jointoken

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"skein/catalog"
	"skein/internal/base/strictjson"
	"skein/sqlstate"
)

// A join token is
//
//	skein1.CLAIMS.SIGNATURE
//
// where claims are JSON and the signature is an HMAC-SHA256 by one of the
// cluster's signing keys, both in unpadded URL-safe base64. The metadata keeps a
// hash of the whole.
const tokenPrefix = "skein1"

// maxTokenText bounds a token's text.
const maxTokenText = 16 << 10

// TokenClaims are the content of a join token.
type TokenClaims struct {
	Cluster   string `json:"cluster"`
	ClusterID string `json:"cluster_id"`
	ID        uint64 `json:"id"`
	ExpiresMS int64  `json:"expires_unix_ms"`
	Key       uint64 `json:"key"` // that it is signed with
	// Workers are Flight addresses to ask.
	Workers []string `json:"workers"`
	Nonce   []byte   `json:"nonce"`
}

// Sign returns the token for the claims. secret must be that of the key claims.Key.
func Sign(claims TokenClaims, secret []byte) (string, error) {
	body, err := json.Marshal(claims)
	if err != nil {
		return "", fmt.Errorf("encoding a join token: %w", err)
	}
	signed := tokenPrefix + "." + base64.RawURLEncoding.EncodeToString(body)
	return signed + "." + base64.RawURLEncoding.EncodeToString(signToken(secret, signed)), nil
}

// Parse decodes a token's claims. It does not verify the signature.
func Parse(text string) (TokenClaims, error) {
	claims, _, _, err := splitToken(text)
	return claims, err
}

func splitToken(text string) (claims TokenClaims, signed string, signature []byte, err error) {
	bad := func(why string) error {
		return sqlstate.New(sqlstate.InvalidAuthorization, "this is not a join token: %s", why).
			WithHint("Give the whole text that skein admin cluster token has printed.")
	}
	text = strings.TrimSpace(text)
	prefix, rest, ok := strings.Cut(text, ".")
	body, mac, ok2 := strings.Cut(rest, ".")
	if len(text) > maxTokenText || !ok || !ok2 || prefix != tokenPrefix {
		return claims, "", nil, bad("it has another form")
	}
	raw, err := base64.RawURLEncoding.DecodeString(body)
	if err != nil || strictjson.Unmarshal(raw, &claims) != nil {
		return claims, "", nil, bad("its claims cannot be read")
	}
	if signature, err = base64.RawURLEncoding.DecodeString(mac); err != nil || len(signature) != sha256.Size {
		return claims, "", nil, bad("its signature cannot be read")
	}
	return claims, prefix + "." + body, signature, nil
}

func signToken(secret []byte, text string) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte("skein join token\x00" + text))
	return h.Sum(nil)
}

// Hash returns the SHA-256 hash under which the metadata stores a token.
func Hash(text string) []byte {
	sum := sha256.Sum256([]byte(strings.TrimSpace(text)))
	return sum[:]
}

// Verify reports whether the token has a valid signature by one of the keys.
func Verify(text string, keys []catalog.SigningKey) bool {
	claims, signed, signature, err := splitToken(text)
	if err != nil {
		return false
	}
	for _, key := range keys {
		if key.ID == claims.Key {
			return hmac.Equal(signToken(key.Secret, signed), signature)
		}
	}
	return false
}

// Refusal returns error 28000. why completes the sentence "the join token ...".
func Refusal(why string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidAuthorization, "the join token %s", why).
		WithHint("Make a new one with skein admin cluster token.")
}
