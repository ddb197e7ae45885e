package cluster

import (
	"crypto/rand"
	"encoding/hex"
)

// IDBytes is the length of an id before hex encoding.
const IDBytes = 16

// NewID returns 128 random bits in hex.
func NewID() string {
	var b [IDBytes]byte
	rand.Read(b[:]) // never fails: it aborts the process when the system has no randomness
	return hex.EncodeToString(b[:])
}

// IsID reports whether a text has the form that NewID returns.
func IsID(id string) bool {
	raw, err := hex.DecodeString(id)
	return err == nil && len(raw) == IDBytes
}
