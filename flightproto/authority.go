package flightproto

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// An authorization envelope is
//
//	format, 1 byte | key id, 8 bytes little-endian | HMAC-SHA256 of the rest, 32 bytes | Claims
//
// The HMAC covers format and key id, too.
const (
	envelopeFormat = 1
	envelopePrefix = 1 + 8
	envelopeHeader = envelopePrefix + sha256.Size
)

// Subjects of envelopes that do not belong to a query or transaction.
const (
	SubjectMeta   = "meta"
	SubjectStatus = "status"
)

// RoleSuperuser is the role, in an envelope, of a user who may cancel other users' work.
const RoleSuperuser = "superuser"

// clusterKeyID names the key that is made from the cluster's secret.
const clusterKeyID = 0

// skew is by how much the clocks of a cluster's machines may differ.
const skew = 10 * time.Second

// Claims are the signed content of an envelope.
type Claims struct {
	User    string
	Roles   []string
	Subject string // id of a query or transaction, or one of the Subjects
	Expires time.Time
	// Pull restricts a client's envelope to pulling this one exchange. It is empty in the envelopes of nodes.
	Pull string
	// Coverage limits the data that may be touched. Nil is no limit.
	Coverage *Coverage
	// Needs are the privileges that must still be held when a client pulls.
	Needs []privilege.Need
}

// Authority signs and checks envelopes with a cluster's keys. It is safe for
// concurrent use.
type Authority struct {
	keys     func() []catalog.SigningKey
	cluster  []byte           // key made from the cluster's secret; nil for none
	now      func() time.Time // by which envelopes are signed
	earliest func() time.Time // by which they are checked

	mu    sync.Mutex
	ready []*cachedKey // in order of first use; at most maxCachedKeys

	opened openedEnvelopes
}

// cachedKey pools the HMAC states of one secret, which are cheaper to reset than to create.
type cachedKey struct {
	secret []byte
	hashes sync.Pool
}

// maxCachedKeys exceeds the number of keys that a cluster has at one time.
const maxCachedKeys = 8

// keyed returns the cachedKey of a secret.
func (a *Authority) keyed(secret []byte) *cachedKey {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, k := range a.ready {
		if bytes.Equal(k.secret, secret) {
			return k
		}
	}
	k := &cachedKey{secret: secret, hashes: sync.Pool{New: func() any { return hmac.New(sha256.New, secret) }}}
	if len(a.ready) == maxCachedKeys {
		a.ready = a.ready[1:]
	}
	a.ready = append(a.ready, k)
	return k
}

// mac appends the HMAC of an envelope to out.
func (k *cachedKey) mac(out, envelope []byte) []byte {
	h := k.hashes.Get().(hash.Hash)
	h.Reset()
	h.Write(envelope[:envelopePrefix])
	h.Write(envelope[envelopeHeader:])
	out = h.Sum(out)
	k.hashes.Put(h)
	return out
}

// NewAuthority returns an authority. keys returns the signing keys, the newest last. secret is the cluster secret by
// which nodes authenticate each other, or "" for none. now is the wall clock.
func NewAuthority(keys func() []catalog.SigningKey, secret string, now func() time.Time) *Authority {
	a := &Authority{keys: keys, now: now, earliest: now}
	if secret != "" {
		h := hmac.New(sha256.New, []byte(secret))
		h.Write([]byte("skein cluster key"))
		a.cluster = h.Sum(nil)
	}
	return a
}

// Closed reports whether reading the metadata, which holds the keys, requires the cluster secret.
func (a *Authority) Closed() bool { return a.cluster != nil }

// Sign makes an envelope with the newest key, or with the cluster's secret
// before there is one.
func (a *Authority) Sign(c Claims) ([]byte, error) {
	keys := a.keys()
	if len(keys) == 0 && a.cluster == nil {
		return nil, wire.WithReason(wire.Unavailable, sqlstate.New(sqlstate.CannotConnectNow, "the cluster's signing key is not known yet").
			WithHint("Retry when the cluster has started."))
	}
	if len(keys) == 0 {
		return a.sign(catalog.SigningKey{ID: clusterKeyID, Secret: a.cluster}, c)
	}
	return a.sign(keys[len(keys)-1], c)
}

// SignMeta makes the envelope of a request to the meta group, by which a node gets the keys. It returns nil if the node
// has neither a key nor a secret.
func (a *Authority) SignMeta(user string) ([]byte, error) {
	c := Claims{User: user, Subject: SubjectMeta, Expires: a.now().Add(time.Minute)}
	if a.cluster != nil {
		return a.sign(catalog.SigningKey{ID: clusterKeyID, Secret: a.cluster}, c)
	}
	if len(a.keys()) == 0 {
		return nil, nil
	}
	return a.Sign(c)
}

func (a *Authority) sign(key catalog.SigningKey, c Claims) ([]byte, error) {
	m := pb.Claims{User: c.User, Roles: c.Roles, Subject: c.Subject, ExpiresUnixMillis: c.Expires.UnixMilli(), Pull: c.Pull, Coverage: encodeCoverage(c.Coverage)}
	if len(c.Needs) > 0 {
		m.Needs, _ = json.Marshal(c.Needs) // strings and numbers always encode
	}
	out := make([]byte, envelopeHeader, envelopeHeader+proto.Size(&m))
	out, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(out, &m)
	if err != nil {
		return nil, fmt.Errorf("encoding an authorization: %w", err)
	}
	if len(out) > wire.MaxAuthorizationBytes {
		return nil, &wire.SizeError{What: wire.AuthorizationPart, Size: len(out), Limit: wire.MaxAuthorizationBytes}
	}
	out[0] = envelopeFormat
	binary.LittleEndian.PutUint64(out[1:], key.ID)
	a.keyed(key.Secret).mac(out[envelopePrefix:envelopePrefix], out)
	return out, nil
}

// Verify checks an envelope for a subject and returns its claims. It fails with an *UnknownKeyError or a *SizeError,
// with SQLSTATE 28000 if this cluster did not sign the envelope, and with 42501 if the subject differs. A client's
// envelope matches no subject: see VerifyTicket.
func (a *Authority) Verify(subject string, envelope []byte) (*Claims, error) {
	return a.verify(subject, "", envelope)
}

func (a *Authority) verify(subject, pull string, envelope []byte) (*Claims, error) {
	c, err := a.Open(envelope)
	if err != nil {
		return nil, err
	}
	if c.Subject != subject {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "the authorization of user %q is for %s, not for %s", c.User, c.Subject, subject)
	}
	if c.Pull != pull {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "the authorization of user %q for %s is valid for the exchange %q, not for %q",
			c.User, c.Subject, c.Pull, pull).WithHint("Fetch each endpoint with its own ticket.")
	}
	return c, nil
}

// Open checks that this cluster signed an envelope and that it has not expired, for any subject. It fails like Verify.
func (a *Authority) Open(envelope []byte) (*Claims, error) {
	switch n := len(envelope); {
	case n == 0:
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the request carries no authorization").
			WithHint("Only the cluster's own nodes may ask this; connect to a gateway.")
	case n > wire.MaxAuthorizationBytes:
		return nil, &wire.SizeError{What: wire.AuthorizationPart, Size: n, Limit: wire.MaxAuthorizationBytes}
	case n < envelopeHeader || envelope[0] != envelopeFormat:
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the request's authorization is not an envelope")
	}
	secret, err := a.secret(binary.LittleEndian.Uint64(envelope[1:]))
	if err != nil {
		return nil, err
	}
	var sum [sha256.Size]byte
	if !hmac.Equal(a.keyed(secret).mac(sum[:0], envelope), envelope[envelopePrefix:envelopeHeader]) {
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the request's authorization was not signed by this cluster")
	}
	m := &pb.Claims{}
	if err := proto.Unmarshal(envelope[envelopeHeader:], m); err != nil {
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the request's authorization cannot be read: %w", err)
	}
	if len(m.ProtoReflect().GetUnknown()) > 0 {
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the request's authorization has claims that this release does not support")
	}
	c := &Claims{User: m.GetUser(), Roles: m.GetRoles(), Subject: m.GetSubject(), Expires: time.UnixMilli(m.GetExpiresUnixMillis()), Pull: m.GetPull()}
	c.Coverage = decodeCoverage(m.GetCoverage())
	if len(m.GetNeeds()) > 0 {
		if err := json.Unmarshal(m.GetNeeds(), &c.Needs); err != nil {
			return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the request's authorization cannot be read: %w", err)
		}
	}
	if late := a.earliest().Sub(c.Expires); late > skew {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "%w", &ExpiredError{c, late}).WithHint("Run the statement again.")
	}
	return c, nil
}

// ExpiredError is the cause with which an envelope is refused that this cluster has signed, but whose time is over.
type ExpiredError struct {
	Claims *Claims
	Late   time.Duration
}

func (e *ExpiredError) Error() string {
	return fmt.Sprintf("the authorization of user %q for %s expired %s ago", e.Claims.User, e.Claims.Subject, e.Late.Round(time.Second))
}

// WithClocks returns an authority with the same keys, which signs by one clock and checks by another. While the cluster's
// time jumps, the second must be the earliest time that another node may still sign by.
func (a *Authority) WithClocks(now, earliest func() time.Time) *Authority {
	return &Authority{keys: a.keys, cluster: a.cluster, now: now, earliest: earliest}
}

// Now returns the time from which the life of a new envelope counts.
func (a *Authority) Now() time.Time { return a.now() }

func (a *Authority) secret(id uint64) ([]byte, error) {
	if id == clusterKeyID {
		if a.cluster == nil {
			return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the authorization is signed with a cluster secret, and this node has none").
				WithHint("Give all nodes the same cluster_secret.")
		}
		return a.cluster, nil
	}
	for _, k := range a.keys() {
		if k.ID != id {
			continue
		}
		if !k.ValidAt(a.earliest().Add(-skew)) {
			return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the authorization is signed with key %d, which was replaced and has expired", id).
				WithHint("Run the statement again.")
		}
		return k.Secret, nil
	}
	return nil, &wire.UnknownKeyError{ID: id}
}
