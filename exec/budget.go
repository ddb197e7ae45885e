package exec

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"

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
// lot of memory asks in between (Account.interrupted). It is called before the budget is used.
func (b *Budget) Until(ctx context.Context) *Budget {
	b.ended = func() error { return canceled(ctx) }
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
		at.raisePeak(at.used.Load())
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

func (b *Budget) raisePeak(used int64) {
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
		at.raisePeak(at.used.Add(bytes))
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

// whole is the most that anybody could ever hold of the budget.
func (b *Budget) whole() int64 {
	whole := int64(math.MaxInt64)
	for at := b; at != nil; at = at.parent {
		if at.limit > 0 {
			whole = min(whole, at.limit)
		}
	}
	return whole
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

// workingAccount opens an account for memory that is small and bounded, such as
// write buffers: it counts against the budget but is never refused.
func (b *Budget) workingAccount(operator string) *Account {
	return &Account{budget: b, operator: operator, granted: math.MaxInt64}
}

// partialAccount opens the account of a partial aggregate, which makes room by
// emitting its groups.
func (b *Budget) partialAccount() *Account {
	a := b.Account("partial aggregation")
	a.granted = b.grant()
	return a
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
	collectBefore(bytes)
	return nil
}

// insist runs f, which keeps one batch, and refuses it memory only where the whole
// budget would not do. It is for an operator that has nothing left to put aside while
// others hold everything: they may wait for its rows before they give anything back.
// What it takes counts, so the others make room as soon as they want to grow.
func (a *Account) insist(f func() error) error {
	granted, ceiling := a.granted, a.ceiling
	a.granted, a.ceiling = max(granted, a.budget.whole()), 0
	defer func() { a.granted, a.ceiling = granted, ceiling }()
	return f()
}

// interrupted is the error of a query that was cancelled, for work on much memory
// to ask every some MiB.
func (a *Account) interrupted() error { return a.budget.over() }

// charge takes bytes more even when there is no room for them, so that the next
// reservation fails.
func (a *Account) charge(bytes int64) {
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

// split moves bytes, at most those held, to an account of its own.
func (a *Account) split(bytes int64) *Account {
	bytes = min(bytes, a.held)
	a.held -= bytes
	return &Account{budget: a.budget, operator: a.operator, held: bytes, granted: a.granted}
}

// absorb takes over what another account of the same budget holds.
func (a *Account) absorb(other *Account) {
	a.held += other.held
	other.held = 0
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
