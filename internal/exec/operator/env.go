package operator

import (
	"context"
	"sync/atomic"

	"skein/internal/exec/mem"
	"skein/planner"
)

// Env holds the resources and settings of a running fragment.
type Env struct {
	Tables      TableReader
	Exchanges   ExchangeReader
	Parallelism int         // goroutines for one pipeline, at least 1
	Budget      *mem.Budget // accounts the memory of hash tables and sorts
	// SpillDir is where operators spill when they exceed Budget. If it is empty, they fail instead. MaxSpill bounds the
	// bytes that one Build may have there at once; 0 means four fifths of the free disk space. The files are removed
	// when the tree is closed, and do not outlive the process.
	SpillDir string
	MaxSpill uint64
	// Spilled, if not nil, counts the bytes that operators spill.
	Spilled *atomic.Int64
	// Profile, if not nil, measures the operators. It serves one Build.
	Profile *Profile
	// Keys, if not nil, is called before the first read, and returns the consumers' dynamic filters or nil. The caller
	// closes the result after the tree.
	Keys func(context.Context) *KeyUnion
	// LargeKeyFilters has no effect: all producers accept the lists, digests and large sets of KeySet.
	LargeKeyFilters bool
	// Write, if not nil, returns the operator that stages its input in a tablet.
	Write func(Operator, *planner.TabletWrite) Operator
	// Files, if not nil, returns at least one and at most parallelism operators that share
	// the rows of a file scan. They do not apply its filter.
	Files func(scan *planner.FileScan, parallelism int) []Operator
	// WriteFiles, if not nil, returns the operator that writes its input to files.
	WriteFiles func(Operator, *planner.FileWrite, *Env) (Operator, error)

	spill   *mem.SpillSpace  // made by Build
	metered *operatorProfile // the operator that has this view of the environment, or nil
	loading mem.Semaphore    // held by a sort while it reads its input
}

// Shared returns a copy of the environment that has a spill space, if SpillDir is set.
// MaxSpill then bounds all work that uses the copy together.
func (e *Env) Shared() *Env {
	own := *e
	if own.SpillDir != "" && own.spill == nil {
		own.spill = mem.NewSpillSpace(own.SpillDir, own.MaxSpill, own.Budget, own.Spilled)
	}
	return &own
}

// SpillSpace returns the spill space that Env.Shared created, or nil.
func SpillSpace(e *Env) *mem.SpillSpace { return e.spill }

// CanSpill reports whether the environment has a spill space.
func CanSpill(e *Env) bool { return e.spill != nil }

// OverflowAccount opens an account that uses mapped files once the budget is exhausted,
// if the environment can spill.
func OverflowAccount(e *Env, operator string) *mem.Account {
	return mem.NewOverflowAccount(e.Budget, operator, e.spill)
}

// SpillingAccount opens the account of an operator that spills if the environment allows
// it. depth is the number of times that its input was partitioned.
func SpillingAccount(e *Env, operator string, depth int) *mem.Account {
	if depth == 0 && !CanSpill(e) {
		return e.Budget.Account(operator)
	}
	return mem.NewSpillingAccount(e.Budget, operator, depth)
}

// WithLoadSlots returns a copy of e in which slots limits concurrent calls of
// LoadInTurn.
func WithLoadSlots(e *Env, slots mem.Semaphore) *Env {
	own := *e
	own.loading = slots
	return &own
}

// LoadInTurn runs load while it holds one of the environment's load slots, if there are
// any.
func LoadInTurn(ctx context.Context, e *Env, load func(context.Context) error) error {
	return e.loading.Do(ctx, load)
}
