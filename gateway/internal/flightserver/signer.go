package flightserver

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/sqlstate"
)

// A signed handle is
//
//	format, 1 byte | key id, 8 bytes little-endian | payload | HMAC-SHA256, 32 bytes
//
// The HMAC also covers the handle's purpose and its user, neither of which is stored.
const (
	handleFormat = 1
	handlePrefix = 1 + 8
)

// purpose keeps one kind of handle from being accepted as another. It names the handle in errors.
type purpose string

const (
	forPrepared purpose = "prepared statement"
	forQuery    purpose = "query"
)

// signer signs handles with the cluster's keys, so that every gateway can verify them.
type signer struct {
	cluster *cluster.Client
	// local is the signing key until the cluster's keys have been loaded. No other gateway accepts it.
	local catalog.SigningKey
}

func newSigner(c *cluster.Client) *signer {
	return &signer{cluster: c, local: catalog.SigningKey{Secret: []byte(rand.Text())}}
}

// sign returns a handle for the caller.
func (s *signer) sign(ctx context.Context, p purpose, payload []byte) []byte {
	key := s.local
	if keys := s.cluster.Current().Meta.Keys; len(keys) > 0 {
		key = keys[len(keys)-1]
	}
	return signHandle(key, p, s.cluster.Signer.Caller(ctx).User, payload)
}

// verify returns the payload of one of the caller's handles.
func (s *signer) verify(ctx context.Context, p purpose, handle []byte) ([]byte, error) {
	if id, ok := keyOfHandle(handle); ok {
		key, known := s.key(id)
		if !known { // The key may be new, or this gateway may have just started.
			if _, err := s.cluster.Fresh(ctx); err != nil {
				return nil, err
			}
			key, known = s.key(id)
		}
		if payload, ok := verifyHandle(key, p, s.cluster.Signer.Caller(ctx).User, handle); known && ok {
			return payload, nil
		}
	}
	return nil, unknownHandle(p).WithHint("This cluster did not issue it to this user, or its signing key was retired. Send the statement again.")
}

func (s *signer) key(id uint64) (catalog.SigningKey, bool) {
	for _, key := range s.cluster.Current().Meta.Keys {
		if key.ID == id {
			return key, true
		}
	}
	return s.local, id == s.local.ID
}

func unknownHandle(p purpose) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidParameter, "unknown or expired %s handle", p)
}

func signHandle(key catalog.SigningKey, p purpose, user string, payload []byte) []byte {
	handle := append(make([]byte, 0, handlePrefix+len(payload)+sha256.Size), handleFormat)
	handle = append(binary.LittleEndian.AppendUint64(handle, key.ID), payload...)
	return appendMAC(handle, key, p, user, handle)
}

func keyOfHandle(handle []byte) (uint64, bool) {
	if len(handle) < handlePrefix+sha256.Size || handle[0] != handleFormat {
		return 0, false
	}
	return binary.LittleEndian.Uint64(handle[1:]), true
}

// verifyHandle checks a handle that keyOfHandle has accepted.
func verifyHandle(key catalog.SigningKey, p purpose, user string, handle []byte) ([]byte, bool) {
	end := len(handle) - sha256.Size
	return handle[handlePrefix:end], hmac.Equal(appendMAC(nil, key, p, user, handle[:end]), handle[end:])
}

// appendMAC hashes a label first. The authorization envelopes that share the key never begin with it.
func appendMAC(to []byte, key catalog.SigningKey, p purpose, user string, signed []byte) []byte {
	h := hmac.New(sha256.New, key.Secret)
	h.Write(encoder("skein client handle").text(string(p)).text(user))
	h.Write(signed)
	return h.Sum(to)
}
