package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/clocksync"
	"skein/internal/base/fairshare"
	"skein/internal/metastore"
	"skein/sqlstate"
)

const (
	// keyWait is how long a request waits for a new signing key to replicate to this worker.
	keyWait = 2 * time.Second
	// ownEnvelope is the lifetime of the envelopes that a worker signs.
	ownEnvelope = time.Minute
)

// authorizer verifies the authorization envelopes of requests and signs the
// worker's own.
type authorizer struct {
	authority *flightproto.Authority // nil accepts every request
	node      Node
}

// authorize verifies that an envelope covers a subject: a query id, a transaction id, or one of flightproto's fixed
// subjects. It must precede any work for the request.
func (z *authorizer) authorize(ctx context.Context, subject string, envelope []byte) error {
	_, err := z.claims(ctx, subject, envelope)
	return err
}

// claims is like authorize, but also returns the envelope's claims. They are nil if the worker requires no envelopes.
func (z *authorizer) claims(ctx context.Context, subject string, envelope []byte) (*flightproto.Claims, error) {
	if n := len(envelope); n > flightproto.MaxAuthorizationBytes {
		return nil, &flightproto.SizeError{What: "authorization", Size: n, Limit: flightproto.MaxAuthorizationBytes}
	}
	return z.verified(ctx, func(a *flightproto.Authority) (*flightproto.Claims, error) {
		return a.Verify(subject, envelope)
	})
}

// maxUnverifiedBytes is the size of the largest request that is decoded before its envelope is verified.
const maxUnverifiedBytes = 64 << 10

// decode decodes a request. It verifies the envelope of a large request first. The caller must still authorize the
// envelope's subject.
func (z *authorizer) decode(ctx context.Context, frame []byte, request proto.Message) error {
	limit := flightproto.MaxMessageBytes
	if _, starts := request.(*pb.StartRequest); starts {
		limit = flightproto.MaxPlanBytes
	}
	if len(frame) > maxUnverifiedBytes && len(frame) <= limit {
		envelope, err := flightproto.EnvelopeIn(frame, request)
		if err != nil {
			return err
		}
		claims, err := z.verified(ctx, func(a *flightproto.Authority) (*flightproto.Claims, error) { return a.Open(envelope) })
		if err != nil {
			return err
		}
		if claims != nil && claims.Pull != "" {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "the authorization is good for the exchange %q alone", claims.Pull)
		}
	}
	return flightproto.Decode(frame, request, limit)
}

// authorizeTicket is authorize for a ticket that starts nothing, which a client may
// hold as well as a node. A client's ticket does not outlive a REVOKE.
func (z *authorizer) authorizeTicket(ctx context.Context, ticket *pb.Ticket) error {
	claims, err := z.verified(ctx, func(a *flightproto.Authority) (*flightproto.Claims, error) {
		return a.VerifyTicket(ticket)
	})
	if claims == nil || len(claims.Needs) == 0 {
		return err
	}
	return z.node.Metadata().CheckNeeds(claims.Needs)
}

// authorizeWrite is authorize for a write, whose envelope must cover its table. It returns the user who writes.
func (z *authorizer) authorizeWrite(ctx context.Context, header *pb.WriteHeader) (fairshare.User, error) {
	claims, err := z.claims(ctx, header.GetTransactionId(), header.GetAuthorization())
	if err != nil {
		return fairshare.User{}, err
	}
	table := catalog.TableID(header.GetTableId())
	return userOf(claims, header.GetCpuWeight()), claims.Covers(flightproto.Coverage{Tables: []catalog.TableID{table}})
}

// authorizeTable is authorize for a request whose envelope must cover a table.
func (z *authorizer) authorizeTable(ctx context.Context, subject string, envelope []byte, table uint64) error {
	claims, err := z.claims(ctx, subject, envelope)
	if err != nil {
		return err
	}
	return claims.Covers(flightproto.Coverage{Tables: []catalog.TableID{catalog.TableID(table)}})
}

// authorizeLookup is authorizeTable for a lookup. One that locks its row needs the envelope of its transaction.
func (z *authorizer) authorizeLookup(ctx context.Context, request *pb.LookupRequest, envelope []byte) error {
	if lock := request.GetLock(); lock != nil {
		return z.authorizeTable(ctx, lock.GetTransactionId(), envelope, request.GetTableId())
	}
	claims, err := z.sharedClaims(ctx, flightproto.SubjectLookup, envelope)
	if err != nil {
		return err
	}
	return claims.Covers(flightproto.Coverage{Tables: []catalog.TableID{catalog.TableID(request.GetTableId())}})
}

// sharedClaims is claims for an envelope that several requests carry. The caller must not modify them.
func (z *authorizer) sharedClaims(ctx context.Context, subject string, envelope []byte) (*flightproto.Claims, error) {
	if len(envelope) > flightproto.MaxAuthorizationBytes {
		return z.claims(ctx, subject, envelope)
	}
	return z.verified(ctx, func(a *flightproto.Authority) (*flightproto.Claims, error) { return a.VerifyShared(subject, envelope) })
}

// authorizeStep is authorize for a step of a transaction, which may carry a write.
func (z *authorizer) authorizeStep(ctx context.Context, request *pb.TransactRequest) error {
	claims, err := z.sharedClaims(ctx, request.GetTransactionId(), request.GetAuthorization())
	if write := request.GetWrite(); write != nil && err == nil {
		return claims.Covers(flightproto.Coverage{Tables: []catalog.TableID{catalog.TableID(write.GetTableId())}})
	}
	return err
}

// verified runs verify, and retries it if the envelope's key has not reached this worker yet.
func (z *authorizer) verified(ctx context.Context, verify func(*flightproto.Authority) (*flightproto.Claims, error)) (*flightproto.Claims, error) {
	if z.authority == nil {
		return nil, nil
	}
	known := z.node.Metadata().Version
	claims, err := verify(z.authority)
	if clock := clocksync.Of(z.node.Clock()); clock != nil && !clock.IsSet() && errors.As(err, new(*flightproto.ExpiredError)) {
		return nil, flightproto.WithReason(flightproto.Unavailable,
			sqlstate.New(sqlstate.CannotConnectNow, "this worker does not know the cluster's time yet, and by its own clock %w", err))
	}
	var unknown *flightproto.UnknownKeyError
	if !errors.As(err, &unknown) {
		return claims, err
	}
	// A gateway may receive a new key before this worker does.
	waiting, cancel := context.WithTimeout(ctx, keyWait)
	defer cancel()
	if werr := z.node.WaitMetadata(waiting, known+1); werr != nil {
		return nil, err
	}
	return verify(z.authority)
}

// authorizeMeta checks the envelope of a request to the meta group. Reads distribute the signing keys, so they need no
// envelope unless the cluster has a secret. A joining node presents a token instead, which the meta group checks.
func (z *authorizer) authorizeMeta(ctx context.Context, request *pb.MetaRequest) error {
	switch request.GetCommand() {
	case metastore.CallSnapshot, metastore.CallVersion, metastore.CallWatch:
		if z.authority == nil || !z.authority.Closed() {
			return nil
		}
	case consensus.MetaJoin:
		return nil // The request carries a join token.
	}
	err := z.authorize(ctx, flightproto.SubjectMeta, request.GetAuthorization())
	// A node learns the cluster's time from pings, so they must succeed however wrong its clock is.
	if expired, ok := errors.AsType[*flightproto.ExpiredError](err); ok && readsOnlyMemory(request) {
		if expired.Claims.Subject == flightproto.SubjectMeta && expired.Claims.Pull == "" {
			return nil
		}
	}
	return err
}

// readsOnlyMemory reports whether a request is a ping, which neither asks the quorum nor changes anything.
func readsOnlyMemory(request *pb.MetaRequest) bool {
	var body metastore.SnapshotRequest
	return request.GetCommand() == metastore.CallVersion && json.Unmarshal(request.GetBody(), &body) == nil && body.Stale && !body.Delta
}

// signed returns an envelope for a request that this worker makes on its own behalf.
func (z *authorizer) signed(subject string) ([]byte, error) {
	if z.authority == nil {
		return nil, nil
	}
	return z.authority.Sign(flightproto.Claims{
		User: fmt.Sprintf("node %d", z.node.ID()), Subject: subject, Expires: z.authority.Now().Add(ownEnvelope),
	})
}
