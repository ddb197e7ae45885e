package coordinator

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"skein/flightproto/pb"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/cluster/clustertest"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// A statement that reads while it writes must not wait for itself.
func TestPlansWithinPlansDoNotWait(t *testing.T) {
	l := admission.NewLedger(admission.Limits{Fragments: 4, Bytes: 100, QueryFragments: 4, Queue: 8, Wait: time.Minute})
	c := New(t.Context(), Config{Ledger: l})
	ctx, state := t.Context(), stmtstate.State{Plans: new(stmtstate.Plans)}
	outer, err := c.admit(ctx, state, admission.Cost{Fragments: 4}, false)
	if err != nil {
		t.Fatal(err)
	}
	inner, err := c.admit(ctx, state, admission.Cost{Fragments: 4}, false)
	if err != nil {
		t.Fatal(err)
	}
	inner()
	outer()
	if s := l.Stats(); s.Held != (admission.Cost{}) {
		t.Errorf("the ledger is left with %+v", s)
	}
}

// A cancel is repeated a bounded number of times, and only where the worker may hear it
// yet.
func TestCancelsAreNotRepeatedInVain(t *testing.T) {
	testtier.Long(t)
	f := gatewaytest.NewCluster(t, 1)
	coord := New(t.Context(), Config{Cluster: clustertest.Connect(t, f, time.Now), Logger: slog.New(slog.DiscardHandler)})
	for name, c := range map[string]struct {
		worker *gatewaytest.Worker
		answer error
		want   int32
	}{
		"an unreachable worker": {f.Workers[0], gatewaytest.ErrWorkerLost, retry.MaxAttempts},
		"a refusal":             {f.Workers[0], sqlstate.New(sqlstate.InvalidAuthorization, "who asks?"), 1},
		"a removed worker":      {f.Serve(9), gatewaytest.ErrWorkerLost, 1},
	} {
		var asked atomic.Int32
		c.worker.OnCancel = func(string) error {
			asked.Add(1)
			return c.answer
		}
		coord.cancelAt(startedQuery{addr: c.worker.Address, id: "some.1"}, func(*pb.Usage) {})
		if n := asked.Load(); n != c.want {
			t.Errorf("%s: the cancel was sent %d times instead of %d", name, n, c.want)
		}
	}
}
