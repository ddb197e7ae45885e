//go:build linux

package soak

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/sqlstate"
)

// noReply stands for the SQLSTATE of errConnection.
const noReply sqlstate.Code = "no reply"

var (
	// conflicts need no fault. Transactions collide, columns are added, and the balancer moves leaders with their locks.
	conflicts = []sqlstate.Code{sqlstate.SerializationFailure}
	// workerErrors are those of a tablet or a meta group that has lost its leader.
	workerErrors = []sqlstate.Code{sqlstate.ConnectionFailure, sqlstate.CannotConnectNow, sqlstate.UnknownTxnOutcome}
	// workerClockErrors include the bucket's refusal of a request whose signature has the wrong time.
	workerClockErrors = append([]sqlstate.Code{sqlstate.IOError}, workerErrors...)
	// gatewayErrors are those of a gateway that ends or has just started.
	gatewayErrors = []sqlstate.Code{noReply, sqlstate.AdminShutdown, sqlstate.SessionExpired, sqlstate.CannotConnectNow,
		sqlstate.ConnectionFailure, sqlstate.UnknownTxnOutcome}
)

// outage is the time from a fault until the workloads have recovered, with the errors that the fault explains.
type outage struct {
	explains []sqlstate.Code
	ended    time.Time // zero while it lasts
}

// tolerance decides which errors the workloads may get, and counts them. It is safe for concurrent use.
type tolerance struct {
	mu      sync.Mutex
	outages []outage
	counts  map[sqlstate.Code]int
}

// begin starts an outage, and returns the function that ends it.
func (t *tolerance) begin(explains []sqlstate.Code) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := len(t.outages)
	t.outages = append(t.outages, outage{explains: explains})
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.outages[i].ended = time.Now()
	}
}

// cutShort finds the cause of the error 40003 with which a routine fails after a COMMIT.
var cutShort = regexp.MustCompile(`cut short after a COMMIT, by error (\w{5})`)

// causeOf returns the SQLSTATE that needs an explanation.
func causeOf(err error) sqlstate.Code {
	if errors.Is(err, errConnection) {
		return noReply
	}
	if match := cutShort.FindStringSubmatch(err.Error()); match != nil {
		return sqlstate.Code(match[1])
	}
	return sqlstate.Code(harness.SQLState(err))
}

// accepts reports whether a step that began at some time, and has just failed, may have this error.
func (t *tolerance) accepts(err error, began time.Time) bool {
	code := causeOf(err)
	t.mu.Lock()
	defer t.mu.Unlock()
	explained := slices.ContainsFunc(t.outages, func(o outage) bool {
		overlaps := o.ended.IsZero() || o.ended.After(began)
		return overlaps && slices.Contains(o.explains, code)
	})
	if !explained && !slices.Contains(conflicts, code) {
		return false
	}
	if t.counts == nil {
		t.counts = map[sqlstate.Code]int{}
	}
	t.counts[code]++
	return true
}

func (t *tolerance) summary() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return fmt.Sprint(t.counts)
}

func TestOnlyAFaultExplainsAnError(t *testing.T) {
	var tolerance tolerance
	expect := func(err error, began time.Time, want bool) {
		t.Helper()
		if got := tolerance.accepts(err, began); got != want {
			t.Errorf("%v is accepted: %t, want %t", err, got, want)
		}
	}
	lostQuorum, before := sqlstate.New(sqlstate.ConnectionFailure, "no quorum"), time.Now().Add(-time.Second)
	expect(lostQuorum, before, false)
	expect(sqlstate.New(sqlstate.UnknownTxnOutcome, "the routine was cut short after a COMMIT, by error 40001: conflict"), before, true)
	expect(sqlstate.New(sqlstate.UnknownTxnOutcome, "the routine was cut short after a COMMIT, by error 08006: no quorum"), before, false)
	end := tolerance.begin(workerErrors)
	expect(lostQuorum, before, true)
	expect(errConnection, before, false)
	expect(sameRows("a wrong result", []string{"1"}, []string{"1", "1"}), before, false)
	end()
	expect(lostQuorum, before, true)
	expect(lostQuorum, time.Now(), false)
}
