package coordinator

import (
	"slices"
	"sync"
	"time"

	"skein/gateway/auth"
	"skein/internal/base/usage"
	"skein/sqlstate"
)

// historySize is how many ended statements a gateway lists.
const historySize = 500

// EndedStatement is an entry of the History.
type EndedStatement struct {
	ID, User, Kind string
	UserID         uint64 // see auth.Identity
	Text           string
	Prepared       string // the PREPARE that an EXECUTE in Text names, or ""
	Started        time.Time
	Took           time.Duration
	Rows           int64
	Code           sqlstate.Code
	Error          string // "" for success
	// Writes says that the statement may change rows or definitions.
	Writes bool
	// Merged counts the further executions that have run as one statement with the first.
	Merged int
	// Meter has what the statement has used. The last reports of workers may still be on their way. It may be nil.
	Meter *usage.Meter
}

// History holds the statements that ended last. It is safe for concurrent use.
type History struct {
	mu    sync.Mutex
	ring  [historySize]EndedStatement
	added int
}

// Add records a statement in place of the oldest. The caller bounds its texts.
func (h *History) Add(s EndedStatement) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ring[h.added%historySize] = s
	h.added++
}

// List returns the statements of a user, or all for a superuser, in the order of their end.
func (h *History) List(who auth.Identity) []EndedStatement {
	h.mu.Lock()
	defer h.mu.Unlock()
	next := h.added % historySize
	all := slices.Concat(h.ring[next:min(h.added, historySize)], h.ring[:next])
	return slices.DeleteFunc(all, func(s EndedStatement) bool { return !who.Superuser && (s.User != who.User || s.UserID != who.UserID) })
}
