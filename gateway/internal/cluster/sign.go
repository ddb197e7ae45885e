package cluster

import (
	"context"
	"time"

	"skein/flightproto"
	"skein/gateway/auth"
)

// gatewayUser is the user in the envelopes of requests that a gateway makes on its own behalf.
const gatewayUser = "gateway"

// envelopeLife is how long an envelope is valid. By default, a worker keeps no query for longer either.
const envelopeLife = 24 * time.Hour

// Signer makes the authorization envelopes of requests to workers, with the cluster's current key.
type Signer struct {
	authority *flightproto.Authority
	identify  func(context.Context) auth.Identity
	lookups   lookupEnvelopes
}

// Sign returns the caller's authorization envelope for a query or transaction id. It covers no data.
func (s *Signer) Sign(ctx context.Context, subject string) ([]byte, error) {
	return s.SignFor(ctx, subject, flightproto.Coverage{})
}

// SignFor is Sign for a request that reads or writes data. The caller has checked the privileges.
func (s *Signer) SignFor(ctx context.Context, subject string, data flightproto.Coverage) ([]byte, error) {
	who := s.Caller(ctx)
	return s.authority.Sign(flightproto.Claims{
		User: who.User, Roles: who.Roles, Subject: subject, Expires: s.authority.Now().Add(envelopeLife), Coverage: &data,
	})
}

// SignOwn returns an envelope for a request that the gateway makes on its own behalf.
func (s *Signer) SignOwn(subject string) ([]byte, error) {
	return s.authority.Sign(flightproto.Claims{User: gatewayUser, Subject: subject, Expires: s.authority.Now().Add(time.Minute), Coverage: &flightproto.Coverage{}})
}

type callerKey struct{}

// WithCaller returns the context of background work that the gateway does on behalf of a role.
func WithCaller(ctx context.Context, who auth.Identity) context.Context {
	return context.WithValue(ctx, callerKey{}, who)
}

// Caller returns the user who makes the call.
func (s *Signer) Caller(ctx context.Context) auth.Identity {
	if who, ok := ctx.Value(callerKey{}).(auth.Identity); ok {
		return who
	}
	return s.identify(ctx)
}

// Authority signs and verifies envelopes and tickets with the cluster's keys.
func (s *Signer) Authority() *flightproto.Authority { return s.authority }
