package mem

import (
	"errors"
	"fmt"
	"runtime"
	"testing"

	"skein/internal/base/fairshare"
	"skein/sqlstate"
)

var analyst, board = fairshare.User{Name: "analyst"}, fairshare.User{Name: "board"}

func queryOf(node *Budget, u fairshare.User, limit int64) *Budget {
	return NewBudget("query", 0, ForUser(node, u, limit))
}

// fill reserves steps of 100 bytes until one is refused, and returns their sum.
func fill(b *Budget) (sum int64) {
	for b.Reserve("sort", 100) == nil {
		sum += 100
	}
	return sum
}

func TestTheQueriesOfAUserShareItsLimit(t *testing.T) {
	process := NewBudget("process", 100_000, nil)
	worker, gateway := NewBudget("node", 0, process), NewBudget("gateway", 0, process)
	first, second := queryOf(worker, analyst, 1000), queryOf(gateway, analyst, 1000)
	if err := first.Reserve("join", 700); err != nil {
		t.Fatal(err)
	}
	runtime.GC() // The account must outlive it.
	if got, other := fill(second), fill(queryOf(worker, board, 1000)); got != 300 || other != 1000 {
		t.Errorf("the second query gets %d, and another user %d", got, other)
	}
	err, _ := errors.AsType[*sqlstate.Error](second.Reserve("sort", 1))
	if err == nil || !ExceedsUserMemory(err, 1000) || ExceedsQueryMemory(err, 1000) {
		t.Errorf("beyond the limit: %v", err)
	}
	if got := fill(queryOf(worker, analyst, 1500)); got != 500 {
		t.Errorf("with a raised limit, the next query gets %d", got)
	}
	Register(first, Spillers, 1)
	Register(second, Spillers, 1)
	if got := FairShare(first, Spillers); got != 500 || Limit(first) != 1000 {
		t.Errorf("each of two spillers gets %d of %d", got, Limit(first))
	}
}

func TestAUserReclaimsMemoryInAFullNode(t *testing.T) {
	for weight, want := range map[int]int64{25: 8000, 100: 20_000, 300: 30_000} {
		node := NewBudget("node", 80_000, nil)
		heavy, panel := queryOf(node, analyst, 0), queryOf(node, fairshare.User{Name: "board", Weight: weight}, 0)
		if got, own := fill(heavy), fill(queryOf(node, analyst, 0)); got != 80_000 || own != 0 {
			t.Fatalf("a user alone gets %d, and %d in another query", got, own)
		}
		if room, got := Headroom(panel), fill(panel); room != want || got != want {
			t.Errorf("weight %d has room for %d and gets %d, want %d", weight, room, got, want)
		}
		heavy.Release(want)
		if got := fill(heavy); got != 0 {
			t.Errorf("the first user gets %d back while the node is full", got)
		}
		heavy.Release(heavy.Used())
		panel.Release(want)
		if weights := node.users.Load().weights.Load(); weights != 0 || node.Used() != 0 {
			t.Errorf("a weight of %d is left with %d bytes", weights, node.Used())
		}
	}
}

func TestReclaimingEndsAtTheCeiling(t *testing.T) {
	node := NewBudget("node", 1_000_000, nil)
	var queries []*Budget
	for i := range 100 {
		queries = append(queries, queryOf(node, fairshare.User{Name: fmt.Sprint(i)}, 0))
		fill(queries[i])
	}
	if node.Used() != 1_500_000 {
		t.Errorf("%d users hold %d bytes", len(queries), node.Used())
	}
}

func TestOtherUsersDoNotTakeBuffersAndScans(t *testing.T) {
	node := NewBudget("node", 160_000, nil)
	heavy, panel := queryOf(node, analyst, 0), queryOf(node, board, 0)
	fill(heavy)
	Register(heavy, Spillers, 159)
	Register(panel, Spillers, 1)
	if theirs, own := FairShare(heavy, Spillers), FairShare(panel, Spillers); theirs != 1000 || own != 40_000 {
		t.Errorf("one of many spillers gets %d, and that of another user %d", theirs, own)
	}
	first, second, other := NewScanLease(heavy), NewScanLease(heavy), NewScanLease(panel)
	if a, b, c := first.Acquire(1000, 64), second.Acquire(1000, 64), other.Acquire(1000, 64); a != 40 || b != 1 || c != 10 {
		t.Errorf("the scans of one user have %d and %d parts, and that of another %d", a, b, c)
	}
}

func TestAccountsOfFormerUsersAreRemoved(t *testing.T) {
	node := NewBudget("node", 0, nil)
	for i := range 100 {
		ForUser(node, fairshare.User{Name: fmt.Sprint(i)}, 0)
		if i%10 == 0 {
			runtime.GC()
		}
	}
	if n := len(node.users.Load().accounts); n > 40 {
		t.Errorf("%d accounts are left", n)
	}
}
