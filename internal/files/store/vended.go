package store

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skein/sqlstate"
)

// VendedKey is a storage key that a catalog vended for the objects whose URLs start with Prefix. Without an ID, Token
// is a bearer token for Google Cloud Storage.
type VendedKey struct {
	Prefix, ID, Secret, Token string
	Expires                   time.Time `json:",omitzero"`
}

// String keeps the key out of messages.
func (VendedKey) String() string { return "a vended key" }

// VendedCredentials holds the storage keys that an Iceberg catalog vended to one statement for one table.
// The keys change neither the allowed roots nor their endpoints. A nil value has no keys. It is safe for concurrent use.
type VendedCredentials struct {
	table string
	renew func(context.Context) // nil on a worker
	// ownFirst is set if the last successful request used the root's own key, which is then tried first.
	ownFirst atomic.Bool

	renewing sync.Mutex
	current  atomic.Pointer[vendedKeys]
}

type vendedKeys struct {
	Table   string
	Keys    []VendedKey
	renewAt time.Time // zero for never
}

// minRenewalInterval is the minimum time between two renewals.
const minRenewalInterval = 5 * time.Second

// NewVendedCredentials returns credentials without keys. table is unique among all catalogs. renew runs when half
// of a key's lifetime has passed, and calls Set if it obtains keys.
func NewVendedCredentials(table string, renew func(context.Context)) *VendedCredentials {
	v := &VendedCredentials{table: table, renew: renew}
	v.Set(nil)
	return v
}

// Set replaces the keys.
func (v *VendedCredentials) Set(keys []VendedKey) {
	next := &vendedKeys{Table: v.table, Keys: keys}
	for _, k := range keys {
		if half := time.Now().Add(time.Until(k.Expires) / 2); !k.Expires.IsZero() && (next.renewAt.IsZero() || half.Before(next.renewAt)) {
			next.renewAt = half
		}
	}
	v.current.Store(next)
}

// Scope must be part of the key of whatever is cached from a read with these credentials, so that no
// other reader gets it. It stays the same when the keys change, and is "" if none are used.
func (v *VendedCredentials) Scope() string {
	if v == nil || len(v.current.Load().Keys) == 0 {
		return ""
	}
	return v.table
}

// fresh returns the keys, after a renewal if one is due.
func (v *VendedCredentials) fresh(ctx context.Context) *vendedKeys {
	v.renewing.Lock()
	defer v.renewing.Unlock()
	if at := v.current.Load().renewAt; v.renew != nil && !at.IsZero() && time.Now().After(at) {
		v.renew(ctx)
		if next := *v.current.Load(); !next.renewAt.IsZero() && time.Until(next.renewAt) < minRenewalInterval {
			next.renewAt = time.Now().Add(minRenewalInterval)
			v.current.Store(&next)
		}
	}
	return v.current.Load()
}

// keyFor returns the first of the keys with the longest prefix of a URL, or nil.
func (v *VendedCredentials) keyFor(ctx context.Context, url string) (found *VendedKey) {
	for _, k := range v.fresh(ctx).Keys {
		suits := strings.HasPrefix(url, k.Prefix) && (k.ID != "" || strings.HasPrefix(url, googleScheme))
		if suits && (found == nil || len(k.Prefix) > len(found.Prefix)) {
			found = &k
		}
	}
	return found
}

// Encode returns the keys as JSON for a worker, or nil if none are used. The result is a secret.
func (v *VendedCredentials) Encode(ctx context.Context) ([]byte, error) {
	if v.Scope() == "" {
		return nil, nil
	}
	return json.Marshal(v.fresh(ctx))
}

// UnmarshalJSON reads the result of Encode.
func (v *VendedCredentials) UnmarshalJSON(data []byte) error {
	var got vendedKeys
	if json.Unmarshal(data, &got) != nil || got.Table == "" {
		return sqlstate.New(sqlstate.ProtocolViolation, "the vended credentials in a plan are malformed")
	}
	v.table = got.Table
	v.Set(got.Keys)
	return nil
}

type credentialsKey struct{}

// Context returns a context in which a Store uses the keys. It must serve only the table's own files.
func (v *VendedCredentials) Context(ctx context.Context) context.Context {
	if v == nil {
		return ctx
	}
	return context.WithValue(ctx, credentialsKey{}, v)
}

// vendedCredentialsOf returns the credentials of a context, or nil.
func vendedCredentialsOf(ctx context.Context) *VendedCredentials {
	v, _ := ctx.Value(credentialsKey{}).(*VendedCredentials)
	return v
}
