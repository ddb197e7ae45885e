package mem

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"

	"skein/internal/exec/execerr"
	"skein/sqlstate"
)

// Budget bounds the memory that operators hold. Budgets form a hierarchy, for
// instance one per query below one per node: a reservation counts against
// every ancestor and succeeds only if all of them have room. A nil *Budget has
// no limit. All methods may be called by several goroutines at once.
type Budget struct {
	name   string
	limit  int64
	parent *Budget
	used   atomic.Int64 // see counter
	user   *userShare   // of a budget from ForUser
	peak   atomic.Int64
	ended  func() error // returns the query's cancellation error, or nil
	spill  spillQuota
	grown  atomic.Pointer[func()] // see OnGrowth
	paths  atomic.Uint32          // see NotePath
	sharing
}

// NewBudget returns a budget of limit bytes below parent, which may be nil. A
// limit of 0 or less leaves the bounding to the ancestors. The name appears in
// errors, for instance "query" or "node".
func NewBudget(name string, limit int64, parent *Budget) *Budget {
	return &Budget{name: name, limit: limit, parent: parent}
}

// Until makes the budget refuse all reservations after ctx has ended, with the error of a cancelled query. Operators
// thus stop when they next grow, and long copies poll Interrupted. Call it before the budget is used.
func (b *Budget) Until(ctx context.Context) *Budget {
	b.ended = func() error { return execerr.Canceled(ctx) }
	return b
}

// canceled returns the cancellation error of the budget or of an ancestor, or nil.
func (b *Budget) canceled() error {
	for at := b; at != nil; at = at.parent {
		if at.ended == nil {
			continue
		}
		if err := at.ended(); err != nil {
			return err
		}
	}
	return nil
}

// Reserve reserves bytes in the budget and all its ancestors. If one has no room, nothing is reserved, and the
// sqlstate.OutOfMemory error names the operator and that budget.
func (b *Budget) Reserve(operator string, bytes int64) error {
	if bytes <= 0 {
		return nil
	}
	if err := b.canceled(); err != nil {
		return err
	}
	for at := b; at != nil; at = at.parent {
		if at.take(bytes, at.limit) || b.reclaim(at, bytes) {
			continue
		}
		for undo := b; undo != at; undo = undo.parent {
			undo.add(-bytes)
		}
		return at.exhausted(operator, bytes)
	}
	for at := b; at != nil; at = at.parent { // only after success, so that a refused reservation does not raise the peak
		at.grewTo(at.Used())
	}
	return nil
}

// counter returns the bytes that are reserved. The budgets of one user have one counter.
func (b *Budget) counter() *atomic.Int64 {
	if b.user != nil {
		return &b.user.used
	}
	return &b.used
}

// take counts bytes in this budget alone, unless that exceeds a positive limit.
func (b *Budget) take(bytes, limit int64) bool {
	for counter := b.counter(); ; {
		used := counter.Load()
		if limit > 0 && used+bytes > limit {
			return false
		}
		if counter.CompareAndSwap(used, used+bytes) {
			b.user.changed(used, used+bytes)
			return true
		}
	}
}

// add counts more or fewer bytes in this budget alone, and returns the sum.
func (b *Budget) add(bytes int64) int64 {
	used := b.counter().Add(bytes)
	b.user.changed(used-bytes, used)
	return used
}

// grewTo calls the functions of OnGrowth, and raises the peak.
func (b *Budget) grewTo(used int64) {
	if f := b.grown.Load(); f != nil {
		(*f)()
	}
	for {
		peak := b.peak.Load()
		if used <= peak || b.peak.CompareAndSwap(peak, used) {
			return
		}
	}
}

// charge counts bytes against the budget and its ancestors even if they are full. It is for small, bounded working
// memory that an operator needs in order to spill.
func (b *Budget) charge(bytes int64) {
	for at := b; at != nil; at = at.parent {
		at.grewTo(at.add(bytes))
	}
}

// A spilling account may hold 1/grantShare of a budget, up to maxGrant bytes, even if other operators have exhausted
// the budget.
const (
	grantShare = 64
	maxGrant   = 1 << 20
)

// grant returns the guaranteed minimum of a spilling operator.
func (b *Budget) grant() int64 {
	grant := int64(maxGrant)
	for at := b; at != nil; at = at.parent {
		if at.limit > 0 {
			grant = min(grant, at.limit/grantShare)
		}
	}
	return grant
}

func (b *Budget) exhausted(operator string, bytes int64) error {
	err := sqlstate.New(sqlstate.OutOfMemory, "%s needs %s more memory, but the %s budget of %s has only %s left",
		operator, formatBytes(bytes), b.name, formatBytes(b.limit), formatBytes(max(0, b.limit-b.Used()))).
		WithHint("Raise %s, or %s.", b.setting(), keepFewerRows)
	switch {
	case b.isOfQuery():
		err.Fields = exceeds(sqlstate.QueryMemory, b.limit)
	case b.user != nil:
		err.Fields = exceeds(sqlstate.UserMemory, b.limit)
	}
	return err
}

func (b *Budget) isOfQuery() bool { return b.name == "query" }

const keepFewerRows = "make the query keep fewer rows: filter earlier, select fewer columns, add a LIMIT"

// setting names what a user changes to get a larger budget.
func (b *Budget) setting() string {
	if b.isOfQuery() {
		return "the node's memory_limit (or query_memory and the session's skein.query_memory, if set)"
	}
	if b.user != nil {
		return "the role's max_total_memory"
	}
	return "the node's memory_limit (or node_memory, if set)"
}

// Release undoes a reservation.
func (b *Budget) Release(bytes int64) {
	if bytes <= 0 {
		return
	}
	for at := b; at != nil; at = at.parent {
		used := at.add(-bytes)
		at.assertNotOverReleased(used)
	}
}

// Used is how many bytes are reserved at this moment.
func (b *Budget) Used() int64 {
	if b == nil {
		return 0
	}
	return b.counter().Load()
}

// Peak is the most bytes that were ever reserved at once.
func (b *Budget) Peak() int64 {
	if b == nil {
		return 0
	}
	return b.peak.Load()
}

// Account opens one operator's share of the budget. The operator's name is
// for errors.
func (b *Budget) Account(operator string) *Account {
	return &Account{budget: b, operator: operator}
}

// NewWorkingAccount opens an account for small, bounded memory such as write buffers.
// Its reservations count against the budget but never fail.
func NewWorkingAccount(b *Budget, operator string) *Account {
	return &Account{budget: b, operator: operator, granted: math.MaxInt64}
}

// Account tracks one operator's reservations, so that they can be released together. It is used by one goroutine at a
// time.
type Account struct {
	budget   *Budget
	operator string
	held     int64
	granted  int64          // bytes that are never refused
	ceiling  int64          // cap on reservations that exceed granted; 0 for none but the budget's
	overflow *overflow      // the fallback when the budget is exhausted, or nil
	results  *resultBuffers // see HoldResult; may be nil
}

// Reserve takes bytes more; see Budget.Reserve.
func (a *Account) Reserve(bytes int64) error {
	if bytes <= 0 {
		return nil
	}
	if a.held+bytes <= a.granted {
		a.budget.charge(bytes)
	} else if a.ceiling > 0 && a.held+bytes > a.ceiling {
		return sqlstate.New(sqlstate.OutOfMemory, "%s needs more than its %s share of the memory budget", a.operator, formatBytes(a.ceiling))
	} else if err := a.budget.Reserve(a.operator, bytes); err != nil {
		return err
	}
	a.held += bytes
	CollectBefore(bytes)
	return nil
}

// Overcommit runs f, which stores one batch. During f, a reservation fails only if the
// account alone would exceed the budget's limit.
//
// An operator uses it when it has nothing left to spill. Other operators may hold the
// whole budget while they wait for its rows. The memory still counts, so they spill when
// they next grow.
func Overcommit(a *Account, f func() error) error {
	granted, ceiling := a.granted, a.ceiling
	a.granted, a.ceiling = max(granted, Limit(a.budget)), 0
	defer func() { a.granted, a.ceiling = granted, ceiling }()
	return f()
}

// Interrupted returns an error if the account's query was canceled. Long work on memory
// calls it every few MiB.
func Interrupted(a *Account) error { return a.budget.canceled() }

// Charge adds bytes to the account even if the budget has no room. The next reservation
// then fails.
func Charge(a *Account, bytes int64) {
	if bytes > 0 {
		a.budget.charge(bytes)
		a.held += bytes
	}
}

// Release releases up to bytes of the account's reservations.
func (a *Account) Release(bytes int64) {
	bytes = min(bytes, a.held)
	if bytes <= 0 {
		return
	}
	a.held -= bytes
	a.budget.Release(bytes)
}

// Split moves bytes, at most those held, from a to a new account.
func Split(a *Account, bytes int64) *Account {
	bytes = min(bytes, a.held)
	a.held -= bytes
	return &Account{budget: a.budget, operator: a.operator, held: bytes, granted: a.granted}
}

// Held is how many bytes the account holds.
func (a *Account) Held() int64 { return a.held }

// Close releases all reservations. The account may be used again afterwards. Memory that overflowed to files is
// unmapped, so nothing may still point to it.
func (a *Account) Close() {
	a.Release(a.held)
	a.overflow.close()
	if a.results != nil {
		a.results.values.Close(a.budget)
		a.results = nil
	}
}

func formatBytes(n int64) string {
	switch {
	case n >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
	case n >= 1<<20:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	}
	return fmt.Sprintf("%d bytes", n)
}

// NewSpillingAccount opens an account for an operator that can free memory by spilling
// or flushing. The account can hold a minimum even when the budget is exhausted. The
// minimum is larger if depth, the number of times that the input was partitioned, is
// above 0.
func NewSpillingAccount(b *Budget, operator string, depth int) *Account {
	a := b.Account(operator)
	if depth > 0 {
		a.granted = b.guaranteed()
	} else {
		a.granted = b.grant()
	}
	return a
}

// LimitToShare caps the account at the current fair share of a spilling operator, and
// guarantees it a part of that share.
func LimitToShare(a *Account) {
	a.granted, a.ceiling = a.budget.guaranteed(), FairShare(a.budget, Spillers)
}

// BudgetOf returns the budget that the account draws on.
func BudgetOf(a *Account) *Budget { return a.budget }

// Limit returns the smallest limit of the budget and its ancestors, or math.MaxInt64 if
// none has a limit.
func Limit(b *Budget) int64 {
	whole := int64(math.MaxInt64)
	for at := b; at != nil; at = at.parent {
		if at.limit > 0 {
			whole = min(whole, at.limit)
		}
	}
	return whole
}

// IsOutOfMemory reports whether err is a refused reservation.
func IsOutOfMemory(err error) bool {
	return err != nil && sqlstate.CodeOf(err) == sqlstate.OutOfMemory
}
