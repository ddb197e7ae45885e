package metastore

import "crypto/rand"

// CmdAddKey adds a signing key: AddKey -> TableReply.
const CmdAddKey = "add_key"

// AddKey adds the key that signs envelopes from then on. The meta group assigns its id, and keeps older keys for
// envelopes in flight.
type AddKey struct {
	RequestID string `json:"request_id"`
	Secret    []byte `json:"secret"` // random, at least MinSecretBytes
	// Unix is when the key is added, in Unix milliseconds. Keep is for how many more milliseconds the previous key
	// stays valid.
	Unix int64 `json:"unix_ms,omitempty"`
	Keep int64 `json:"keep_ms,omitempty"`
	// First adds the key only if the cluster has none.
	First bool `json:"first,omitempty"`
}

func (AddKey) Command() string { return CmdAddKey }

// MinSecretBytes is the least length of a signing key's secret.
const MinSecretBytes = 32

// NewSecret makes the secret of a new signing key.
func NewSecret() []byte {
	secret := make([]byte, MinSecretBytes)
	rand.Read(secret) // never fails: it aborts the process when the system has no randomness
	return secret
}
