package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto"
)

const (
	// lookupEnvelopeReuse is how long an envelope serves further lookups. It is far below the time for which a replaced
	// key stays valid.
	lookupEnvelopeReuse = time.Second
	// maxLookupEnvelopes bounds the envelopes that are kept.
	maxLookupEnvelopes = 1024
)

// lookupEnvelopes are the recent results of SignLookup. The zero value is empty.
type lookupEnvelopes struct {
	mu     sync.RWMutex
	recent map[userAndTable]lookupEnvelope
}

type userAndTable struct {
	user  string
	table catalog.TableID
}

type lookupEnvelope struct {
	roles  []string
	signed time.Time
	bytes  []byte
}

// SignLookup is SignFor with the subject flightproto.SubjectLookup. The caller must not modify the envelope.
func (s *Signer) SignLookup(ctx context.Context, table catalog.TableID) ([]byte, error) {
	who, all := s.Caller(ctx), &s.lookups
	key := userAndTable{who.User, table}
	all.mu.RLock()
	known, ok := all.recent[key]
	all.mu.RUnlock()
	// The age counts by the clock of the expiry, which can jump.
	now := s.authority.Now()
	if ok && now.Sub(known.signed).Abs() < lookupEnvelopeReuse && slices.Equal(known.roles, who.Roles) {
		return known.bytes, nil
	}
	envelope, err := s.SignFor(ctx, flightproto.SubjectLookup, flightproto.Coverage{Tables: []catalog.TableID{table}})
	if err != nil {
		return nil, err
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.recent == nil || len(all.recent) >= maxLookupEnvelopes {
		all.recent = map[userAndTable]lookupEnvelope{}
	}
	all.recent[key] = lookupEnvelope{who.Roles, now, envelope}
	return envelope, nil
}
