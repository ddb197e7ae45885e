package membership

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/metastore/jointoken"
	"skein/sqlstate"
)

const (
	// maxTokens limits the stored join tokens. Used and expired tokens count, and are evicted first.
	maxTokens = 256
	// MaxTokenLife and MaxTokenUses bound one token.
	MaxTokenLife = 7 * 24 * time.Hour
	MaxTokenUses = 100
)

// JoinToken is the stored form of a token, which has only its hash.
type JoinToken struct {
	ID            uint64 `json:"id"`
	Hash          []byte `json:"hash"` // SHA-256 of the token's text
	ExpiresUnixMS int64  `json:"expires_unix_ms"`
	Uses          int    `json:"uses"` // that are left
}

// AddToken stores a newly generated token. The caller has chosen the next id.
type AddToken struct {
	RequestID string    `json:"request_id"`
	Token     JoinToken `json:"token"`
	UnixMS    int64     `json:"unix_ms"` // the caller's clock
}

// RedeemToken consumes one use of a token to admit a node. The node gets the id that it requests if that was never
// used, or else a new id.
type RedeemToken struct {
	RequestID string   `json:"request_id"`
	ID        uint64   `json:"id"`
	Hash      []byte   `json:"hash"`
	UnixMS    int64    `json:"unix_ms"` // clock of the worker that was asked
	Node      NodeInfo `json:"node"`
}

// AddToken stores a join token, and deletes those that are used up or expired.
func (s *Set) AddToken(r *AddToken) *sqlstate.Error {
	t := r.Token
	life := time.Duration(t.ExpiresUnixMS-r.UnixMS) * time.Millisecond
	switch {
	case len(t.Hash) != sha256.Size || t.ID == 0:
		return sqlstate.New(sqlstate.InvalidParameter, "a join token needs an id and a hash of %d bytes", sha256.Size)
	case life <= 0 || life > MaxTokenLife:
		return sqlstate.New(sqlstate.InvalidParameter, "a join token is good for at most %v", MaxTokenLife)
	case t.Uses < 1 || t.Uses > MaxTokenUses:
		return sqlstate.New(sqlstate.InvalidParameter, "a join token is good for 1 to %d nodes", MaxTokenUses)
	case slices.ContainsFunc(s.tokens, func(known JoinToken) bool { return known.ID == t.ID }):
		return sqlstate.New(sqlstate.InvalidParameter, "join token %d exists", t.ID)
	}
	// A new slice: snapshots share the old one.
	kept := slices.DeleteFunc(slices.Clone(s.tokens), func(known JoinToken) bool {
		return known.ExpiresUnixMS < r.UnixMS || known.Uses == 0
	})
	if len(kept) >= maxTokens {
		return sqlstate.New(sqlstate.TooManyRequests, "%d join tokens are open", len(kept)).WithHint("Use them, or wait until they expire.")
	}
	s.putTokens(append(kept, t))
	return nil
}

func (s *Set) putTokens(tokens []JoinToken) {
	s.tokens = tokens
	s.journal.NewVersion()
	s.journal.Write(TokensRecord, 0, s.tokens)
}

// RedeemToken admits a new node, and returns it with its id.
func (s *Set) RedeemToken(r *RedeemToken) (*NodeInfo, *sqlstate.Error) {
	at := slices.IndexFunc(s.tokens, func(t JoinToken) bool { return t.ID == r.ID && bytes.Equal(t.Hash, r.Hash) })
	switch {
	case at < 0:
		return nil, jointoken.Refusal("is not one of this cluster, or is no longer kept")
	case s.tokens[at].ExpiresUnixMS < r.UnixMS:
		return nil, jointoken.Refusal("has expired")
	case s.tokens[at].Uses == 0:
		return nil, jointoken.Refusal("was used up")
	}
	n := SelfReported(r.Node)
	if n.RaftAddress == "" || n.FlightAddress == "" || n.Incarnation == "" {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "a node that joins needs a Raft address, a Flight address and an incarnation")
	}
	if known, taken := s.byID[n.ID]; taken && n.ID != 0 {
		if known.State == NodeRemoved {
			return nil, nodeRemoved(n.ID)
		}
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "there is a node %d already", n.ID).WithHint("Leave the id out to have one assigned.")
	}
	if taken, by := s.addressOwner(n); taken != "" {
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "the address %s is that of node %d", taken, by)
	}
	if err := s.admit("the worker that joins", n); err != nil {
		return nil, err
	}
	n.ID, n.State = cmp.Or(n.ID, s.nextID()), NodeJoining
	tokens := slices.Clone(s.tokens)
	tokens[at].Uses--
	s.putTokens(tokens)
	s.put(n)
	return &n, nil
}

// nextID is an id that no node ever had.
func (s *Set) nextID() catalog.NodeID {
	next := max(s.journal.NextNodeID(), 1)
	for id := range s.byID { // records of earlier releases did not count
		next = max(next, id+1)
	}
	return next
}
