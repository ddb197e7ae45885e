package store

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skein/internal/base/compat"
	"skein/sqlstate"
)

// LentKey is a catalog's key for the objects whose URLs start with Prefix. Without an ID, Token
// is a bearer token for Google Cloud Storage.
type LentKey struct {
	Prefix, ID, Secret, Token string
	Expires                   time.Time `json:",omitzero"`
}

// String keeps the key out of messages.
func (LentKey) String() string { return "a lent key" }

// Loan holds the keys that a catalog has lent to one statement for one table. It changes neither
// the roots nor their endpoints. A nil Loan has no keys. It is safe for concurrent use.
type Loan struct {
	table    string
	renew    func(context.Context) // nil on a worker
	withheld atomic.Bool
	// ownFirst says that a store has last refused a lent key, and accepted the root's own.
	ownFirst atomic.Bool

	renewing sync.Mutex
	current  atomic.Pointer[lentKeys]
}

type lentKeys struct {
	Table   string
	Keys    []LentKey
	renewAt time.Time // zero for never
}

// renewalPause is the least time between two renewals.
const renewalPause = 5 * time.Second

// NewLoan returns a Loan without keys. table is unique among all catalogs. renew runs when half
// of a key's life has passed, and calls Set if it obtains keys.
func NewLoan(table string, renew func(context.Context)) *Loan {
	l := &Loan{table: table, renew: renew}
	l.Set(nil)
	return l
}

// Set replaces the keys.
func (l *Loan) Set(keys []LentKey) {
	next := &lentKeys{Table: l.table, Keys: keys}
	for _, k := range keys {
		if half := time.Now().Add(time.Until(k.Expires) / 2); !k.Expires.IsZero() && (next.renewAt.IsZero() || half.Before(next.renewAt)) {
			next.renewAt = half
		}
	}
	l.current.Store(next)
}

// Gate keeps the keys from being used in a cluster whose workers may not understand them.
func (l *Loan) Gate(cluster compat.Cluster) {
	if l != nil {
		l.withheld.Store(!cluster.Open(compat.LentKeys))
	}
}

// Scope must be part of the key of whatever is cached from a read with the loan, so that no
// other reader gets it. It stays the same when the keys change, and is "" if none are used.
func (l *Loan) Scope() string {
	if l == nil || l.withheld.Load() || len(l.current.Load().Keys) == 0 {
		return ""
	}
	return l.table
}

// fresh returns the keys, after a renewal if one is due.
func (l *Loan) fresh(ctx context.Context) *lentKeys {
	l.renewing.Lock()
	defer l.renewing.Unlock()
	if at := l.current.Load().renewAt; l.renew != nil && !at.IsZero() && time.Now().After(at) {
		l.renew(ctx)
		if next := *l.current.Load(); !next.renewAt.IsZero() && time.Until(next.renewAt) < renewalPause {
			next.renewAt = time.Now().Add(renewalPause)
			l.current.Store(&next)
		}
	}
	return l.current.Load()
}

// keyFor returns the first of the keys with the longest prefix of a URL, or nil.
func (l *Loan) keyFor(ctx context.Context, url string) (found *LentKey) {
	for _, k := range l.fresh(ctx).Keys {
		suits := strings.HasPrefix(url, k.Prefix) && (k.ID != "" || strings.HasPrefix(url, googleScheme))
		if suits && (found == nil || len(k.Prefix) > len(found.Prefix)) {
			found = &k
		}
	}
	return found
}

// Encode returns the keys as JSON for a worker, or nil if none are used. The result is a secret.
func (l *Loan) Encode(ctx context.Context) ([]byte, error) {
	if l.Scope() == "" {
		return nil, nil
	}
	return json.Marshal(l.fresh(ctx))
}

// UnmarshalJSON reads the result of Encode.
func (l *Loan) UnmarshalJSON(data []byte) error {
	var got lentKeys
	if json.Unmarshal(data, &got) != nil || got.Table == "" {
		return sqlstate.New(sqlstate.ProtocolViolation, "the lent keys in a plan are malformed")
	}
	l.table = got.Table
	l.Set(got.Keys)
	return nil
}

type loanKey struct{}

// Context returns a context in which a Store uses the keys. It must serve only the table's own files.
func (l *Loan) Context(ctx context.Context) context.Context {
	if l == nil {
		return ctx
	}
	return context.WithValue(ctx, loanKey{}, l)
}

// LoanOf returns the Loan of a context, or nil.
func LoanOf(ctx context.Context) *Loan {
	l, _ := ctx.Value(loanKey{}).(*Loan)
	return l
}
