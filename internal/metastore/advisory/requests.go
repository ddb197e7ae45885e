package advisory

import (
	"strconv"
	"strings"
	"time"
)

// The wire names. All are behind compat.AdvisoryLocks.
const (
	CmdOpen   = "open_advisory_lease"   // answers the lease's id
	CmdUpdate = "update_advisory_locks" // answers an Outcome
	CmdExpire = "expire_advisory_lease"
	CallAwait = "await_advisory_locks" // answers Grants
	CallList  = "list_advisory_locks"  // answers a list of Claim
)

// LeaseLife is how long the meta group's leader must see no Update of a lease before it expires the lease.
const LeaseLife = 15 * time.Second

// Open starts a lease. Nonce is random, and identifies a retry.
type Open struct {
	Nonce string `json:"nonce"`
}

func (Open) Command() string { return CmdOpen }

// Update renews a lease, and changes its claims in the order of the fields. A gateway numbers its updates from 1, and
// repeats each until it has the Outcome. A duplicate or a delayed update therefore has no effect.
type Update struct {
	Lease   string    `json:"lease"`
	Seq     uint64    `json:"seq"`
	Release []uint64  `json:"release,omitempty"`
	Acquire []Request `json:"acquire,omitempty"`
	// Overtake grants waiting claims that only other waiters block.
	Overtake []uint64 `json:"overtake,omitempty"`
	// End ends the lease, with all its claims.
	End bool `json:"end,omitempty"`
}

func (Update) Command() string { return CmdUpdate }

// Lock is a key in a mode.
type Lock struct {
	Key
	Shared bool `json:"shared,omitempty"`
}

// Key is one bigint, or two integers in the halves of Value.
type Key struct {
	Value int64 `json:"key"`
	Pair  bool  `json:"pair,omitempty"`
	// Task names background work that one gateway does at a time. No session can take such a key. It is behind
	// compat.MaintainedViews.
	Task string `json:"task,omitempty"`
}

// Request asks for a lock for the session with a process id. Its ID is never reused within a lease.
type Request struct {
	ID  uint64 `json:"id"`
	PID uint32 `json:"pid"`
	Lock
	Wait  bool      `json:"wait,omitempty"`
	Since time.Time `json:"since,omitzero"` // only for display
}

// Status is what has become of a Request.
type Status int

// The statuses.
const (
	Busy Status = iota // The request may not wait, and has left no claim.
	Waiting
	Granted
	Full // The table has MaxClaims claims.
)

// Outcome answers an Update.
type Outcome struct {
	Ended    bool     `json:"ended,omitempty"`    // The lease no longer exists.
	Statuses []Status `json:"statuses,omitempty"` // one for each of Update.Acquire
	Version  uint64   `json:"version,omitempty"`  // of the metadata, with all changes of the previous holders
}

// Expire ends a lease, unless it has had an Update after the one numbered Seq.
type Expire struct {
	Lease string `json:"lease"`
	Seq   uint64 `json:"seq"`
}

func (Expire) Command() string { return CmdExpire }

// Await is a long poll for the Grants of a lease. It returns when their Count exceeds After, or after AwaitTimeout.
type Await struct {
	Lease string `json:"lease"`
	After uint64 `json:"after"`
}

func (Await) Command() string { return CallAwait }

// AwaitTimeout is short, so that a gateway soon leaves a replica that has fallen behind.
const AwaitTimeout = time.Second

// Grants lists the claims of a lease that were granted after a wait.
type Grants struct {
	Count   uint64   `json:"count"`             // of all such grants so far
	Claims  []uint64 `json:"claims,omitempty"`  // those after Await.After
	Version uint64   `json:"version,omitempty"` // as in Outcome
}

// List reads the claims linearizably.
type List struct {
	// Contended leaves out the keys that nobody waits for.
	Contended bool `json:"contended,omitempty"`
}

func (List) Command() string { return CallList }

const fenceSeparator = "@lease:"

// Token names some claims of a lease, for Table.Holds.
func Token(lease string, claims ...uint64) string {
	token := []byte(lease)
	for _, id := range claims {
		token = strconv.AppendUint(append(token, ' '), id, 10)
	}
	return string(token)
}

// Fenced returns the request id of a meta command that must fail once a claim of a Token has ended.
func Fenced(requestID, token string) string { return requestID + fenceSeparator + token }

// CutFence reverses Fenced. The token is "" for any other id.
func CutFence(fenced string) (requestID, token string) {
	requestID, token, _ = strings.Cut(fenced, fenceSeparator)
	return requestID, token
}
