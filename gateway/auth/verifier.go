package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/xdg-go/stringprep"
	"golang.org/x/text/unicode/norm"

	"skein/sqlstate"
)

// verifierPrefix begins the text of a verifier.
const verifierPrefix = ScramSHA256 + "$"

// newIterations is the iteration count of a new verifier, and also the minimum. maxIterations is the maximum for a
// verifier that was computed elsewhere.
const newIterations, maxIterations = 4096, 1 << 20

// verifier is what a server keeps of a password for SCRAM-SHA-256, by RFC 5802.
type verifier struct {
	iterations                 int
	salt, storedKey, serverKey []byte
}

func deriveVerifier(password string, salt []byte, iterations int) (*verifier, error) {
	salted, err := pbkdf2.Key(sha256.New, saslPrep(password), salt, iterations, sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("deriving a SCRAM verifier: %w", err)
	}
	stored := sha256.Sum256(mac(salted, "Client Key"))
	return &verifier{iterations, salt, stored[:], mac(salted, "Server Key")}, nil
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// matches checks a password with a constant-time comparison.
func (v *verifier) matches(password string) bool {
	given, err := deriveVerifier(password, v.salt, v.iterations)
	return err == nil && hmac.Equal(given.storedKey, v.storedKey)
}

// String is the format of RFC 5803, which PostgreSQL uses.
func (v *verifier) String() string {
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("%s%d:%s$%s:%s", verifierPrefix, v.iterations, b64(v.salt), b64(v.storedKey), b64(v.serverKey))
}

func parseVerifier(text string) (*verifier, error) {
	parts := strings.FieldsFunc(strings.TrimPrefix(text, verifierPrefix), func(r rune) bool { return r == '$' || r == ':' })
	var v verifier
	if len(parts) == 4 { // Errors are ignored here, because the comparison below detects malformed parts.
		v.iterations, _ = strconv.Atoi(parts[0])
		v.salt, _ = base64.StdEncoding.DecodeString(parts[1])
		v.storedKey, _ = base64.StdEncoding.DecodeString(parts[2])
		v.serverKey, _ = base64.StdEncoding.DecodeString(parts[3])
	}
	switch {
	case v.String() != text || len(v.storedKey) != sha256.Size || len(v.serverKey) != sha256.Size:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the verifier of the password is not of the form %sITERATIONS:SALT$STOREDKEY:SERVERKEY", verifierPrefix)
	case v.iterations < newIterations || v.iterations > maxIterations || len(v.salt) < 8 || len(v.salt) > 64:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the verifier of the password needs %d to %d iterations, and a salt of 8 to 64 bytes", newIterations, maxIterations)
	}
	return &v, nil
}

// saslPrep normalizes a password by RFC 4013, as libpq does. A password that the RFC prohibits is
// used as it is, and the checks precede the normalization.
func saslPrep(password string) string {
	var mapped []rune
	for _, r := range password {
		switch _, dropped := stringprep.TableB1.Map(r); {
		case stringprep.TableC1_2.Contains(r):
			mapped = append(mapped, ' ')
		case !dropped && r != 0x1806: // Package stringprep's table B.1 lacks U+1806.
			mapped = append(mapped, r)
		}
	}
	has := func(s stringprep.Set) bool { return slices.ContainsFunc(mapped, s.Contains) }
	prohibited := []stringprep.Set{
		stringprep.TableA1, stringprep.TableC2_1, stringprep.TableC2_2, stringprep.TableC3, stringprep.TableC4,
		stringprep.TableC5, stringprep.TableC6, stringprep.TableC7, stringprep.TableC8, stringprep.TableC9,
	}
	if len(mapped) == 0 || !utf8.ValidString(password) || slices.ContainsFunc(prohibited, has) {
		return password
	}
	rightToLeft, leftToRight := stringprep.TableD1, stringprep.TableD2
	if has(rightToLeft) && (has(leftToRight) || !rightToLeft.Contains(mapped[0]) || !rightToLeft.Contains(mapped[len(mapped)-1])) {
		return password
	}
	return norm.NFKC.String(string(mapped))
}
