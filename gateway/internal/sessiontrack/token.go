package sessiontrack

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	"skein/gateway/internal/caller"
	"skein/internal/metastore/sessionrecord"
)

// generationDigits is how many digits at the end of a token's id count its generations. They start at a random value. A
// gateway of release 0.5 takes each generation for another client, and so finds no session of an earlier one.
const generationDigits = 4

// ClientID returns the part of a token that never changes. It is the id of the client's sessions.
func ClientID(t caller.Token) string { return t.ID[:len(t.ID)-generationDigits] }

func generation(t caller.Token) uint16 {
	n, _ := strconv.ParseUint(t.ID[len(t.ID)-generationDigits:], 16, 16) // ParseToken has checked the digits.
	return uint16(n)
}

func isNewer(t, than caller.Token) bool {
	return than.ID == "" || int16(generation(t)-generation(than)) > 0
}

func nextGeneration(t caller.Token) caller.Token {
	t.ID = fmt.Sprintf("%s%0*x", ClientID(t), generationDigits, generation(t)+1)
	return t
}

// markOf returns the state that a token claims.
func markOf(t caller.Token) State { return State{Objects: t.Kept, Transaction: t.InTransaction} }

func marked(t caller.Token, s State) caller.Token {
	return caller.Token{ID: t.ID, Kept: s.Any(), InTransaction: s.Transaction}
}

// identity names a client. Two users with one token are two clients.
type identity struct{ id, user string }

// key is a hash, because the id is a secret.
func (i identity) key() string {
	user, sum := sha256.Sum256([]byte(i.user)), sha256.Sum256([]byte(i.id+i.user))
	return hex.EncodeToString(user[:6]) + sessionrecord.UserSeparator + hex.EncodeToString(sum[:16])
}
