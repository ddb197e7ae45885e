package auth

import (
	"context"
	"crypto/rand"
	"strings"

	"skein/internal/base/compat"
)

// Secret is what the cluster stores of a password: an Argon2id hash, a SCRAM verifier, or both with a
// space between them. They share one field, so that no change of the password leaves one of them behind.
type Secret string

// NewSecret makes the hash and the verifier of a password. It fails as Hash does.
func NewSecret(password string) (Secret, error) {
	hashed, err := Hash(password)
	if err != nil {
		return "", err
	}
	return withVerifier(hashed, password)
}

func withVerifier(hashed, password string) (Secret, error) {
	salt := make([]byte, saltBytes)
	rand.Read(salt) // never fails: it aborts the process when the system has no randomness
	v, err := deriveVerifier(password, salt, newIterations)
	if err != nil {
		return "", err
	}
	return Secret(hashed + " " + v.String()), nil
}

// SecretOf returns the Secret for the text of a PASSWORD clause, which is a password or a Secret. It waits while too
// many passwords are being hashed. Invalid text fails with SQLSTATE 22023.
func (a *Authenticator) SecretOf(ctx context.Context, text string) (secret Secret, err error) {
	if !strings.HasPrefix(text, HashPrefix) && !strings.HasPrefix(text, verifierPrefix) {
		hashed, err := a.HashPassword(ctx, text)
		if err != nil {
			return "", err
		}
		return withVerifier(hashed, text)
	}
	secret = Secret(text)
	hashed, scram := secret.parts()
	if hashed != "" {
		err = CheckHash(hashed)
	}
	if err == nil && hashed != text {
		_, err = parseVerifier(scram)
	}
	return secret, err
}

// parts returns the hash and the verifier, each "" if there is none.
func (s Secret) parts() (hashed, scram string) {
	if strings.HasPrefix(string(s), verifierPrefix) {
		return "", string(s)
	}
	hashed, scram, _ = strings.Cut(string(s), " ")
	return hashed, scram
}

// HasVerifier reports whether the Secret allows a login by SCRAM.
func (s Secret) HasVerifier() bool {
	_, scram := s.parts()
	return scram != ""
}

// Hash returns the hash alone, which every release reads, or "" if there is none.
func (s Secret) Hash() string {
	hashed, _ := s.parts()
	return hashed
}

// In returns the Secret as a string.
//
// Deprecated: Every cluster of this release stores the whole Secret. Use a conversion.
func (s Secret) In(compat.Cluster) (string, error) { return string(s), nil }
