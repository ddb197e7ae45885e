package mem

import (
	"maps"
	"sync"
	"sync/atomic"
	"weak"

	"skein/internal/base/fairshare"
)

// A user is guaranteed 1/guaranteedUserPart of its share of a budget. The rest goes to whoever asks first.
const guaranteedUserPart = 2

// users has the accounts of the users of one process.
type users struct {
	weights atomic.Int64 // of the users who hold memory; changes under mu

	mu       sync.Mutex
	accounts map[string]weak.Pointer[userAccount] // An account lives as long as a budget refers to it.
	sweepAt  int                                  // the number of accounts at which the dead ones are removed
}

// userAccount has the sums of all budgets of one user.
type userAccount struct {
	all         *users
	used        atomic.Int64
	counted     atomic.Int64 // its part of all.weights; changes under all.mu
	scanBytes   atomic.Int64
	largeValues atomic.Int64 // the user's part of the first tier of values
	consumers   [consumerKinds]atomic.Int64
}

// userShare is a user's account, with the weight that one statement has found.
type userShare struct {
	*userAccount
	weight int64
}

// ForUser returns the parent for the budgets of one statement. It counts the memory of all statements of the user under
// the same outermost budget, and refuses what takes their sum above a positive limit. Each statement brings its own
// limit, so a new one applies from the next statement on.
//
// Memory that other users hold cannot be taken from them. Where they have filled an ancestor, the user may therefore
// exceed it, up to a part of the user's share. The others spill when they next grow.
func ForUser(parent *Budget, u fairshare.User, limit int64) *Budget {
	b := NewBudget("user", limit, parent)
	outermost := b
	for outermost.parent != nil {
		outermost = outermost.parent
	}
	if outermost.users.Load() == nil {
		outermost.users.CompareAndSwap(nil, &users{accounts: map[string]weak.Pointer[userAccount]{}})
	}
	b.user = &userShare{outermost.users.Load().account(u.Name), int64(u.EffectiveWeight())}
	return b
}

func (all *users) account(name string) *userAccount {
	all.mu.Lock()
	defer all.mu.Unlock()
	if a := all.accounts[name].Value(); a != nil {
		return a
	}
	if len(all.accounts) >= all.sweepAt {
		maps.DeleteFunc(all.accounts, func(_ string, a weak.Pointer[userAccount]) bool { return a.Value() == nil })
		all.sweepAt = 2 * len(all.accounts)
	}
	a := &userAccount{all: all}
	all.accounts[name] = weak.Make(a)
	return a
}

// changed keeps the sum of the weights current after the user's memory has changed. u may be nil.
func (u *userShare) changed(before, after int64) {
	if u != nil && (before == 0 || after == 0) {
		u.recount()
	}
}

func (u *userShare) recount() {
	u.all.mu.Lock()
	defer u.all.mu.Unlock()
	var weight int64
	if u.used.Load() > 0 {
		weight = u.weight
	}
	u.all.weights.Add(weight - u.counted.Swap(weight))
}

// rivals returns the weight of the other users who hold memory.
func (u *userShare) rivals() int64 { return max(0, u.all.weights.Load()-u.counted.Load()) }

// guarantee returns the part of a limit that other users cannot keep from this one.
func (u *userShare) guarantee(limit int64) int64 {
	return limit / guaranteedUserPart / (u.weight + u.rivals()) * u.weight
}

// userBelow returns the user of b, if that user's budget lies below an ancestor of b.
func (b *Budget) userBelow(ancestor *Budget) *userShare {
	for at := b; at != nil && at != ancestor; at = at.parent {
		if at.user != nil {
			return at.user
		}
	}
	return nil
}

// reclaim counts bytes in an ancestor that is full, if the user of b is guaranteed them. The user's account has them already.
func (b *Budget) reclaim(ancestor *Budget, bytes int64) bool {
	user := b.userBelow(ancestor)
	isGuaranteed := user != nil && user.rivals() > 0 && user.used.Load() <= user.guarantee(ancestor.limit)
	return isGuaranteed && ancestor.take(bytes, fairshare.Ceiling(ancestor.limit))
}

// roomIn returns the bytes that b can reserve or reclaim in an ancestor with a limit.
func (b *Budget) roomIn(ancestor *Budget) int64 {
	used := ancestor.Used()
	room := ancestor.limit - used
	if user := b.userBelow(ancestor); user != nil && user.rivals() > 0 {
		guaranteed := user.guarantee(ancestor.limit) - user.used.Load()
		room = max(room, min(guaranteed, fairshare.Ceiling(ancestor.limit)-used))
	}
	return room
}
