package mem

import (
	"math"
	"runtime/debug"
	"sync/atomic"

	"skein/sqlstate"
)

// Use tells apart two kinds of memory that a node bounds separately.
type Use int

const (
	Results Use = iota // the values that expressions return
	Working            // what functions need to compute them, and the results of aggregates
	uses
)

// tier bounds the memory that the accounts of a node hold beyond a size of their own.
type tier struct {
	beyond  [uses]int64 // what each account may hold without counting
	percent int64       // the bound, as a share of the node's budget
}

// tiers has the bound of large values. While that is reached, other operators can still compute batches. A second bound
// stops a statement with thousands of operators.
var tiers = [...]tier{
	{beyond: [uses]int64{Results: 16 << 20, Working: 4 << 20}, percent: 100},
	{beyond: [uses]int64{Results: 64 << 10, Working: 64 << 10}, percent: 125},
}

// valueCounters has the bytes that count in each tier.
type valueCounters [len(tiers)][uses]atomic.Int64

// ValueAccount accounts for the computed values of one operator. They cannot spill, so they are charged even to a full
// budget. A charge fails only if the node's values alone exceed the bound of a tier, or its user's large values alone
// exceed the user's limit. The zero value is empty.
type ValueAccount struct{ held [uses]int64 }

// outsideQueries counts the values that have no budget, such as the constants that a binder computes.
var outsideQueries valueCounters

// countersOf returns the counters of the values that compete with those of a budget.
func countersOf(b *Budget) *valueCounters {
	if root := b.root(); root != nil {
		return &root.valueBytes
	}
	return &outsideQueries
}

// largeValuesLimit returns the bound of the first tier.
func largeValuesLimit(b *Budget) int64 {
	if root := b.root(); root != nil {
		return max(root.limit, 2*MaxText)
	}
	heap := debug.SetMemoryLimit(-1) // only reads the limit
	return max(heap/3*2, 2*MaxText)
}

// resize sets what the account holds, and updates the counters of the tiers. It returns the bound that the growth has
// exceeded, or 0.
func (a *ValueAccount) resize(b *Budget, use Use, held int64) (exceeded int64) {
	for k, t := range tiers {
		change := max(0, held-t.beyond[use]) - max(0, a.held[use]-t.beyond[use])
		if change == 0 {
			continue
		}
		total := countersOf(b)[k][use].Add(change)
		if owner := b.ofUser(); k == 0 && owner != nil {
			owner.user.largeValues.Add(change)
		}
		if change < 0 || exceeded > 0 {
			continue
		}
		if limit := largeValuesLimit(b) / 100 * t.percent; total > limit {
			exceeded = limit
		}
	}
	a.held[use] = held
	return exceeded
}

// Charge adds bytes to the account. All calls must pass the same budget.
func (a *ValueAccount) Charge(b *Budget, use Use, bytes int64) error {
	before := a.held[use]
	if limit := a.resize(b, use, before+bytes); limit > 0 {
		a.resize(b, use, before)
		return sqlstate.New(sqlstate.OutOfMemory, "the values being computed on this node need more than %s", formatBytes(limit)).
			WithHint("Compute fewer or shorter values, or raise the node's memory_limit (or node_memory, if set).")
	}
	isLarge := a.held[use] > tiers[0].beyond[use]
	if owner := b.ofUser(); isLarge && owner != nil && owner.limit > 0 && owner.user.largeValues.Load() > owner.limit {
		a.resize(b, use, before)
		return owner.exhausted("a large value", bytes)
	}
	b.charge(bytes)
	CollectBefore(bytes)
	return nil
}

// ofUser returns the ancestor that ForUser has made, or nil.
func (b *Budget) ofUser() *Budget {
	for b != nil && b.user == nil {
		b = b.parent
	}
	return b
}

// Release takes up to bytes out of the account.
func (a *ValueAccount) Release(b *Budget, use Use, bytes int64) {
	if bytes = min(bytes, a.held[use]); bytes > 0 {
		a.resize(b, use, a.held[use]-bytes)
		b.Release(bytes)
	}
}

// Close empties the account.
func (a *ValueAccount) Close(b *Budget) {
	for use := range uses {
		a.Release(b, use, math.MaxInt64)
	}
}

// resultBuffers accounts for the vectors into which an operator writes the results of its aggregates.
type resultBuffers struct {
	values ValueAccount
	sizes  map[any]int // the largest so far, by buffer
}

// HoldResult is called before a buffer is filled with results of the given size. The buffer is reused, so the account
// keeps its largest size until it is closed.
func HoldResult(a *Account, buffer any, size int) error {
	if a.results == nil {
		a.results = &resultBuffers{sizes: map[any]int{}}
	}
	growth := size - a.results.sizes[buffer]
	if growth <= 0 {
		return nil
	}
	if err := a.results.values.Charge(a.budget, Working, int64(growth)); err != nil {
		return err
	}
	a.results.sizes[buffer] = size
	return nil
}
