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
	used   atomic.Int64
	peak   atomic.Int64
	ended  func() error // why nothing more is to be had, nil while there is
	spill  spillQuota
	grown  atomic.Pointer[func()] // see OnGrowth
	sharing
}

// NewBudget returns a budget of limit bytes below parent, which may be nil. A
// limit of 0 or less leaves the bounding to the ancestors. The name appears in
// errors, for instance "query" or "node".
func NewBudget(name string, limit int64, parent *Budget) *Budget {
	return &Budget{name: name, limit: limit, parent: parent}
}

// Until makes the budget refuse whatever is asked for after ctx has ended, with the
// error of a cancelled query. So operators stop where they grow, and what moves a
// lot of memory asks in between (Interrupted). It is called before the budget is used.
func (b *Budget) Until(ctx context.Context) *Budget {
	b.ended = func() error { return execerr.Canceled(ctx) }
	return b
}

// over is the error of a budget that has ended, or of which an ancestor has.
func (b *Budget) over() error {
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

// Reserve takes bytes out of the budget and of its ancestors, or out of none:
// it then returns a sqlstate.OutOfMemory error that names the operator and the
// budget that ran out.
func (b *Budget) Reserve(operator string, bytes int64) error {
	if bytes <= 0 {
		return nil
	}
	if err := b.over(); err != nil {
		return err
	}
	for at := b; at != nil; at = at.parent {
		if at.take(bytes) {
			continue
		}
		for undo := b; undo != at; undo = undo.parent {
			undo.used.Add(-bytes)
		}
		return at.exhausted(operator, bytes)
	}
	for at := b; at != nil; at = at.parent { // what was undone is no peak
		at.grewTo(at.used.Load())
	}
	return nil
}

func (b *Budget) take(bytes int64) bool {
	for {
		used := b.used.Load()
		if b.limit > 0 && used+bytes > b.limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+bytes) {
			return true
		}
	}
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

// charge counts bytes against the budget and its ancestors whether or not they
// have room: for working memory that is small and bounded, and without which an
// operator could not go on to put rows aside.
func (b *Budget) charge(bytes int64) {
	for at := b; at != nil; at = at.parent {
		at.grewTo(at.used.Add(bytes))
	}
}

// grantShare is the part of a budget, up to maxGrant bytes, that an account
// which makes room by spilling may hold even when others have taken everything.
const (
	grantShare = 64
	maxGrant   = 1 << 20
)

// grant is how much an operator that spills holds in any case.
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
	return sqlstate.New(sqlstate.OutOfMemory, "%s needs %s more memory, but the %s budget of %s has only %s left",
		operator, formatBytes(bytes), b.name, formatBytes(b.limit), formatBytes(max(0, b.limit-b.used.Load()))).
		WithHint("Raise %s, or %s.", b.setting(), keepFewerRows)
}

const keepFewerRows = "make the query keep fewer rows: filter earlier, select fewer columns, add a LIMIT"

// setting names what a user changes to get a larger budget.
func (b *Budget) setting() string {
	if b.name == "query" {
		return "the node's memory_limit (or query_memory and the session's skein.query_memory, if set)"
	}
	return "the node's memory_limit (or node_memory, if set)"
}

// Release gives back bytes that Reserve took.
func (b *Budget) Release(bytes int64) {
	if bytes <= 0 {
		return
	}
	for at := b; at != nil; at = at.parent {
		at.used.Add(-bytes)
	}
}

// Used is how many bytes are reserved at this moment.
func (b *Budget) Used() int64 {
	if b == nil {
		return 0
	}
	return b.used.Load()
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

// Account remembers what one operator reserved so that it can give all of it
// back at once. It is used by one goroutine at a time.
type Account struct {
	budget   *Budget
	operator string
	held     int64
	granted  int64     // bytes that are never refused
	ceiling  int64     // most that it holds beyond what is granted; 0 leaves that to the budget
	overflow *overflow // memory to go on with when the budget is exhausted, or nil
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
func Interrupted(a *Account) error { return a.budget.over() }

// Charge adds bytes to the account even if the budget has no room. The next reservation
// then fails.
func Charge(a *Account, bytes int64) {
	if bytes > 0 {
		a.budget.charge(bytes)
		a.held += bytes
	}
}

// Release gives back bytes, at most those held.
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

// Close gives everything back. The account may be used again afterwards.
// Memory that overflowed to files is unmapped: nothing may point to it.
func (a *Account) Close() {
	a.Release(a.held)
	a.overflow.close()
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
