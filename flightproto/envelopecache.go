package flightproto

import (
	"encoding/binary"
	"sync"
)

// SubjectLookup is the subject of the envelope of a lookup that locks nothing. All such lookups of a user in a table can
// share one envelope, because they leave nothing on the worker that a subject would have to name.
const SubjectLookup = "lookup"

// maxOpenedEnvelopes bounds the envelopes that an Authority remembers. Each has less than maxOpenedBytes.
const maxOpenedEnvelopes, maxOpenedBytes = 1024, 1 << 10

// openedEnvelopes has the claims of envelopes whose signatures were valid. The zero value is empty.
type openedEnvelopes struct {
	mu     sync.RWMutex
	claims map[string]*Claims
}

// VerifyShared is Verify for an envelope that many requests carry. It checks the signature once, but the key and the
// expiry each time. The caller must not modify the claims.
func (a *Authority) VerifyShared(subject string, envelope []byte) (*Claims, error) {
	a.opened.mu.RLock()
	c := a.opened.claims[string(envelope)]
	a.opened.mu.RUnlock()
	if c != nil && c.Subject == subject && a.earliest().Sub(c.Expires) <= skew {
		if _, err := a.secret(binary.LittleEndian.Uint64(envelope[1:])); err == nil {
			return c, nil
		}
	}
	c, err := a.Verify(subject, envelope)
	if err != nil || len(envelope) >= maxOpenedBytes {
		return c, err
	}
	a.opened.mu.Lock()
	defer a.opened.mu.Unlock()
	if a.opened.claims == nil || len(a.opened.claims) >= maxOpenedEnvelopes {
		a.opened.claims = map[string]*Claims{}
	}
	a.opened.claims[string(envelope)] = c
	return c, nil
}
